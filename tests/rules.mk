# The targets for work on cloudlet itself: tests, linters, benchmarks and the manual. The Makefile includes this file.

# Many containers set this variable. Each process would then compile all tests again.
PYTEST = env -u PYTHONDONTWRITEBYTECODE $(PYTHON) -m pytest
PYTEST_IN_PARALLEL = $(PYTEST) -q --numprocesses logical --maxprocesses 4 --dist worksteal
UNIT_TESTS = $(PYTEST_IN_PARALLEL) tests/unit
CHECK_PART = $(if $(PART),$(call run-early,-m tests.parts $(PART)))

ready-packages: check-arguments
	$(if $(filter test-long test-release test-soak,$(MAKECMDGOALS)),$(CHECK_PART))
	@PYTHON="$(PYTHON_FOR_VENV)" sh cloudlet/toolchain/bootstrap.sh packages
	$(call install,load_test,the tools for load and faults)
	$(call install,tests,the tools for tests)

ready-tools: ready-packages
	@sh tools/test-programs.sh

ready-tests: ready-tools ready

BENCH_RUNS = $(if $(RUNS),--runs "$(RUNS)")

bench: check-arguments ready-load #@ measure a lab's life beside Ansible, with more phones, and over a slow network
	@$(PYTHON) -m bench compare $(if $(PHONES),--phones "$(PHONES)") $(BENCH_RUNS)
	@$(if $(PHONES),,$(PYTHON) -m bench growth --phones "16 30" $(BENCH_RUNS))
	@$(if $(PHONES),,$(PYTHON) -m bench.adoption $(BENCH_RUNS))
	@$(PYTHON) -m bench daily $(BENCH_RUNS)
	@$(PYTHON) -m bench preview $(BENCH_RUNS)
	@$(if $(PHONES),,$(PYTHON) -m bench compare --uplink 20 --wifi 30 $(BENCH_RUNS))
	@$(PYTHON) -m bench report

# Users keep their own programs beside these. They may also edit or delete those in stacks/.
OUR_PYTHON = bench cloudlet components docs lab_template/__main__.py load_test tests tools

ruff: ready-packages
	@.venv/bin/ruff format --check $(OUR_PYTHON)
	@.venv/bin/ruff check $(OUR_PYTHON)

lint: ruff #@ formatting, lint, types and the shell scripts
	@.venv/bin/ruff format --check stacks/database
	@.venv/bin/ruff check stacks/database
	@.venv/bin/lint-imports --no-cache --no-logo
	@.venv/bin/pyright -p .
	@PATH="$$PWD/.venv/bin:$$PATH" shellcheck components/scripts/*.sh components/scripts/*/*.sh bench/*.sh load_test/*.sh load_test/*/*.sh cloudlet/toolchain/*.sh \
		.ci/* tests/lab/simulator/online/computer/*.sh stacks/*/*.sh stacks/*/*/*.sh cloudlet/simulator/images/*/*.sh \
		$$(grep -rlE '^#!/(bin/sh|sbin/openrc-run)' cloudlet/simulator/phone/rootfs cloudlet/simulator/virtual/*disk)

# Always from scratch: Sphinx does not check the links of an unchanged page again.
docs: check-arguments #@ build the manual as a site with search; a broken link fails
	@PYTHON="$(PYTHON_FOR_VENV)" sh cloudlet/toolchain/bootstrap.sh packages
	$(call install,docs/site,the tools for the manual)
	@rm -rf .cloudlet/docs
	@$(PYTHON) -m sphinx --quiet --fail-on-warning --conf-dir docs/site \
		--doctree-dir .cloudlet/docs/doctrees . .cloudlet/docs/html
	@$(PYTHON) -m pagefind --quiet --site .cloudlet/docs/html \
		--root-selector article --exclude-selectors .headerlink
	@echo "To read the manual at http://127.0.0.1:8100, run:"
	@echo "  $(PYTHON) -m http.server -b 127.0.0.1 -d .cloudlet/docs/html 8100"

# One lab for each core, and at most four. With more, RabbitMQ does not start within its time.
SIDE_BY_SIDE = --numprocesses logical --maxprocesses 4 --dist loadfile --no-loadscope-reorder

# The quick labs do not wait for the build of Docker 29.
WITHOUT_BUILD = CLOUDLET_DEBIANS_DOCKER=1

SUBMAKE = $(MAKE) --no-print-directory
FAST = -m "not slow and not integration"
FAST_OR_PROMISE = -m "promise or not (slow or integration)"

# CI sets CLOUDLET_AS_USER to a command that gives up root.
test: ruff #@ ruff, the fast tests, and one lab if this computer can run it
	@$(CLOUDLET_AS_USER) $(SUBMAKE) fast-tests
	@$(PYTHON) -m tests.support.with_phones $(SUBMAKE) smoke-test

fast-tests: ready-packages
	@$(UNIT_TESTS) tests/simulation $(FAST)

# Pulumi and the images each wait for downloads, so they are installed side by side.
smoke-test:
	@[ -e .cloudlet/toolchain ] || $(PYTHON) -m tests.first_install
	@$(SUBMAKE) ready
	@$(WITHOUT_BUILD) $(PYTEST) -v tests/lab/lifecycle/smoke

test-unit: ready-packages #@ the fast unit tests, as plain `pytest`; they need only Python
	@$(UNIT_TESTS) $(FAST)

test-integration: ready-tools #@ the slower tests without a lab, and the 2,000 lives
	@$(PYTEST_IN_PARALLEL) tests/simulation tests/unit -m "integration and not slow"

test-simulation: ready-packages #@ failover's real code in 2,000 imitated lives of a lab
	@$(PYTEST) -q -m "not slow" tests/simulation

test-examples: ready-packages #@ the examples equal their shipped copies; fails in a clone with own labs
	@$(PYTHON) -m tests.clone.examples --check

test-go: ready-packages #@ the tests of the Go programs
	@$(PYTHON) -m tests.go_tests

MARKS := not slow

test-lab: ready-packages ready #@ the real Pulumi engine against simulated phones; MARKS=ci runs CI's labs
	@$(WITHOUT_BUILD) $(PYTEST) -v -m "$(MARKS)" $(SIDE_BY_SIDE) tests/lab

test-long: ready-tests #@ all tests, slow ones included; PART=power runs one part, PART=phones/ a subject; MINUTES=60 is a time budget
	@exec $(PYTHON) -m tests.long_run --unit '$(UNIT_TESTS)' $(if $(MINUTES),--minutes $(MINUTES)) $(PART)

test-release: ready-tests #@ the fast tests, and the labs that prove cloudlet's promises, two at a time
	@exec $(PYTHON) -m tests.long_run --suite release --unit '$(UNIT_TESTS) $(FAST_OR_PROMISE)' $(PART)

test-soak: ready-tests #@ series and campaigns of faults, which no release waits for
	@exec $(PYTHON) -m tests.long_run --suite soak --unit '$(UNIT_TESTS)' $(PART)
