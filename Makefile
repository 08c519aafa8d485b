# `make up` starts a lab; `make help` lists the other targets. A target runs the command of cloudlet
# with the same name. cloudlet/make/ lists each target's variables, and checks them.
SHELL := /bin/sh
.DEFAULT_GOAL := help
# The user's PYTHON only creates .venv. Every recipe uses the Python in .venv.
PYTHON_FOR_VENV := $(PYTHON)
override PYTHON := .venv/bin/python
CLOUDLET = $(PYTHON) -m cloudlet.make
FORWARD = @exec $(CLOUDLET) $@

# `##@` begins a section of the help, `##` describes a target, `#@` only lists its name.
help:
	@sed -n -e 's/^##@ //p' -e 's/^\([a-z-]*\):.*## /  \1\t/p' Makefile | expand -t 16
	@echo "cloudlet itself:" $$(sed -n '/^test/!s/^\([a-z-]*\):.*#@ .*/\1/p' $(RULE_FILES))
	@echo "Its tests:" $$(sed -n 's/^\(test[a-z-]*\):.*#@ .*/\1/p' $(RULE_FILES)) | fold -s -w 80

##@ A lab: STACK=<lab>, not an application; default: `make use`, or simulated dev

up: ready ## create or update the lab from Pulumi.<lab>.yaml, or APP=...
	$(FORWARD)
preview: ready ## show what `make up` would change; contacts no phone
	$(FORWARD)
refresh: ready ## show what somebody changed on the phones by hand
	$(FORWARD)
take-over: ready ## replace an old state by one from the running lab, then `make up`
	$(FORWARD)

# `down` and `clean` install nothing where no lab was created. The first `up` starts simulated
# phones before there is a state.
MADE := $(PULUMI_BACKEND_URL)$(wildcard .cloudlet/state)
STARTED := $(MADE)$(wildcard .cloudlet/labs/dev)
down: check-arguments $(if $(MADE),ready) ## remove what `make up` created, simulated phones too
	$(if $(STARTED),$(FORWARD),@echo 'There is no lab to remove')
clean: check-arguments $(if $(MADE),ready) ## remove the dev lab and all that cloudlet installed here
	$(if $(STARTED),$(FORWARD))
	@rm -rf .venv .pytest_cache .ruff_cache
	@if [ -d .cloudlet/pins ]; then find .cloudlet/* -prune ! -name pins -exec rm -rf {} +; else rm -rf .cloudlet; fi

new-lab: ready ## ask a few questions and write Pulumi.NAME.yaml for real phones
	$(FORWARD)
use: ready ## select the lab NAME=... for all commands in this folder
	$(FORWARD)
passphrase: ready ## keep the lab's passphrase in the keyring; FORGET=1, CHANGE=1
	$(FORWARD)
search: ready ## find applications in the catalogue by WORD=...
	$(FORWARD)
add: ready ## add APP=..., a name from the catalogue or a compose folder
	$(FORWARD)
remove: ready ## remove APP=... from the lab's file; its data stays
	$(FORWARD)
stop: ready ## stop APP=...; its data stays
	$(FORWARD)
start: ready ## start APP=... again after `make stop`
	$(FORWARD)
update: ready ## list newer images, or update APP=...; UNDO=1 rolls it back
	$(FORWARD)
follow: ready ## pull from git, and deploy a new commit unattended; UPDATE=1
	$(FORWARD)
history: ready ## list who has deployed which commit, to the lab or to APP=...
	$(FORWARD)
status: ready ## check the lab's health; HTML=FILE also writes a web page
	$(FORWARD)
alert-test: ready ## send a test alert to the destination of the lab's alerts
	$(FORWARD)
# A failed installation of Pulumi must not prevent a report.
report: $(if $(wildcard .cloudlet/toolchain.lock),,ready) ## write one file for a bug report; SELF_TEST=1 tests the phones
	$(FORWARD)
ps: ready ## list the services, or the tasks of SERVICE=... or APP=...
	$(FORWARD)
logs: ready ## print and follow the log of SERVICE=... or APP=...
	$(FORWARD)
exec: ready ## open a shell in SERVICE=..., or run the command CMD=... there
	$(FORWARD)
restart: ready ## replace the tasks of SERVICE=... or APP=..., and wait
	$(FORWARD)
run: ready ## run CMD=... in a new container of SERVICE=..., or run a job
	$(FORWARD)
forward: ready ## open PORT=... of SERVICE=... on your computer, until Ctrl-C
	$(FORWARD)
secret: ready ## print the secret GET=NAME, or ask for a value for SET=NAME
	$(FORWARD)
shell: ready ## open a shell on PHONE=..., or run the command CMD=... there
	$(FORWARD)
env: #@ shell lines for using pulumi by hand: eval "$(make -s env)"
	$(FORWARD)

##@ Phones and repairs

adopt: ready ## first contact over USB with PHONE=..., or with all: ALL=1
	$(FORWARD)
identify: ready ## make PHONE=... show its name on its screen, blink and vibrate
	$(FORWARD)
off: ready ## switch the simulated PHONE=... off
	$(FORWARD)
on: ready ## switch the simulated PHONE=... on again
	$(FORWARD)
upgrade: ready ## upgrade the packages, one phone at a time; LIST=1 lists them
	$(FORWARD)
drill-reboot: ready ## reboot PHONE=..., and check that it is back within 180 s
	$(FORWARD)
lock: ready ## record the exact version of each image; contacts no phone
	$(FORWARD)
recover: ready ## if the quorum is lost, let PHONE=... continue alone
	$(FORWARD)
volumes: ready ## list each copy of each volume, with its phone, size and age
	$(FORWARD)
cp: ready ## copy files FROM=... TO=...; one of the two is VOLUME:PATH
	$(FORWARD)
delete-volume: ready ## delete VOLUME=..., or only its copy on PHONE=...; asks first
	$(FORWARD)
move: ready ## move VOLUME=... with its services to PHONE=...
	$(FORWARD)
failover: ready ## let the standby of APP=... take over
	$(FORWARD)
backup: ready ## save the lab and its volumes in one encrypted FILE=...
	$(FORWARD)
backup-test: ready ## check the newest scheduled backups, not a backup file
	$(FORWARD)
restore: ready ## restore the lab from FILE=..., or only APP=... or VOLUMES=...
	$(FORWARD)

##@ Load and faults: load load-ui drill campaign

load: ready-load # send users to the shop, count orders (USERS=300 TIME=180)
	$(FORWARD)
load-ui: ready-load # control the load from a web page
	$(FORWARD)
drill: ready-load # lose each phone under load, or PHONE=..., and count lost orders
	$(FORWARD)
campaign: ready-load # cause mixed faults on simulated phones (SEED=1 ROUNDS=10, or ROUND=3; OWNER=1)
	$(FORWARD)

# Installation. On a fresh clone, a typo fails before the installation begins.

ready: $(if $(wildcard .venv),,check-arguments) #@ install missing Python packages and Pulumi
	@PYTHON="$(PYTHON_FOR_VENV)" STACK="$$FROM_MAKE_STACK" sh cloudlet/toolchain/bootstrap.sh "$(MAKECMDGOALS)"
lab: ready #@ start the simulated phones (dev only; real labs have real ones)
	$(FORWARD)
ready-load: ready
	$(call install,load_test,the tools for load and faults)
check-arguments:
	$(call run-early,-m cloudlet.make --check)

# $(call run-early,ARGUMENTS): runs a check with any Python from 3.9, because .venv may not exist yet.
define run-early
	@for python in $(PYTHON) python3; do \
		if $$python -c 'import sys; sys.exit(sys.version_info < (3, 9))' 2>/dev/null; then \
			exec $$python $(1); fi; done
endef

# $(call install,FOLDER,WHAT): installs the packages of FOLDER/requirements.txt, if that file has changed.
define install
	@cmp -s $(1)/requirements.txt .venv/installed-$(subst _,-,$(notdir $(1))) || { \
		echo "Installing $(2) into .venv" && \
		$(PYTHON) -m pip install --quiet --no-input --disable-pip-version-check \
			--cache-dir .cloudlet/cache/pip --prefer-binary --no-deps --require-hashes \
			--requirement $(1)/requirements.txt && \
		cp $(1)/requirements.txt .venv/installed-$(subst _,-,$(notdir $(1))); }
endef

include tests/rules.mk

RULE_FILES := Makefile tests/rules.mk
TARGETS := $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' $(RULE_FILES))
.PHONY: $(TARGETS)

# STACK chooses the lab: Pulumi.$(STACK).yaml. The order is that of components/project/selection.py.
export FROM_MAKE_UNNAMED :=
ifeq ($(origin STACK),undefined)
STACK := $(or $(PULUMI_OPTION_STACK),$(PULUMI_STACK),$(strip $(shell cat '$(or $(CLOUDLET_SELECTION_FILE),.cloudlet/selected-lab)' 2>/dev/null)))
FROM_MAKE_UNNAMED := $(if $(STACK),,1)
STACK := $(or $(STACK),dev)
endif
# DEBUG counts only on the command line, because other programs set it in the environment.
ifeq ($(origin DEBUG),command line)
export CLOUDLET_DEBUG := $(DEBUG)
endif

# make puts the variables' values into the environment. cloudlet/make/ also needs these.
export FROM_MAKE_STACK = $(STACK)
export FROM_MAKE_GOALS := $(filter $(TARGETS),$(MAKECMDGOALS))
export FROM_MAKE_BARE_WORDS := $(filter-out $(TARGETS),$(MAKECMDGOALS))
export FROM_MAKE_FILES = $(MAKEFILE_LIST)
export FROM_MAKE_VARIABLES := $(sort $(foreach _it,$(.VARIABLES),$(if $(filter command,$(origin $(_it))),$(_it))))
export FROM_MAKE_CMD := $(value CMD)
# make drops a single `$` and the next character from a value.
$(foreach _it,$(FROM_MAKE_VARIABLES),$(eval export FROM_MAKE_TYPED_$(_it) := $$(value $(_it))))
