#!/bin/sh
# Makes everything that the Makefile needs: Python packages in .venv, then Pulumi (`python -m
# toolchain ensure`). Looks first and acts only where something is missing; the second time it is
# done within a second. System packages are installed only on Debian and its kin, by name and reason.
set -eu

cd "$(dirname "$0")/../.."
cache=.cloudlet/cache
log=$cache/bootstrap.log
ticker=
announced=
# Without a terminal, a long step repeats its line so often.
PROGRESS_SECONDS=30
LOCK_SECONDS=5
BAR_WIDTH=20
INSTALLING='installing Python packages'
APT_LOCK_SECONDS=1800
APT_PAUSE_SECONDS=2
# `toolchain ensure` ends with this code if ssh is missing; see cloudlet/cli/entries.py.
SSH_IS_MISSING=3
mkdir -p "$cache"

say() { printf '%s\n' "$*"; }

fail() {
	printf 'bootstrap: %s\n' "$*" >&2
	exit 1
}

# As is_live in terminal.py.
is_live() {
	case ${TERM-} in dumb | unknown) return 1 ;; esac
	case ${CI-} in '' | 0 | false) [ -t 1 ] ;; *) return 1 ;; esac
}

# Prints a bar. pip logs each package that it fetches, and later unpacks them all in silence.
packages_bar() {
	set -- .venv/lib/python*/site-packages/*.dist-info
	awk -v installed=$# -v width="$BAR_WIDTH" '
		FILENAME == "requirements.txt" { all += /^[^ #]/; next }
		/^Ignoring / { all--; next }
		/^(Collecting|Requirement already satisfied)/ { fetched++ }
		END {
			if (all < 1) exit
			full = width * (fetched + (installed < fetched ? installed : fetched)) / (2 * all)
			for (n = 1; n <= width; n++) bar = bar (n <= full ? "#" : "-")
			printf "[%s] ", bar
		}' requirements.txt "$log"
}

# tick WHAT SECONDS: on a terminal, one line changes in its place. Rich is not installed yet.
tick() {
	local bar=
	if is_live; then
		if [ "$1" = "$INSTALLING" ]; then
			bar=$(packages_bar)
		fi
		printf '\r\033[K  %.45s %s%d:%02d' "$1" "$bar" $(($2 / 60)) $(($2 % 60))
	elif [ $(($2 % PROGRESS_SECONDS)) -eq 0 ]; then
		say "  $1: $2 s"
	fi
}

stop_ticking() {
	if [ -n "$ticker" ]; then
		# SIGTERM would be lost if it came before the subshell has dropped our traps.
		kill -KILL "$ticker" 2>/dev/null || :
		wait "$ticker" 2>/dev/null || :
		ticker=
		if is_live; then
			printf '\r\033[K'
		fi
	fi
}
trap stop_ticking EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# waiting WHAT COMMAND...: run a command into the log, and show that it is still at work.
waiting() {
	local what="$1"
	local status=0
	shift
	# Short sleeps, because a sleep that outlives this script keeps its output open.
	(
		seconds=0
		while sleep 1; do
			seconds=$((seconds + 1))
			tick "$what" "$seconds"
		done
	) 9>&- &
	ticker=$!
	# With the terminal as its input, sudo would set it to raw mode.
	"$@" </dev/null >"$log" 2>&1 || status=$?
	stop_ticking
	if [ "$status" -ne 0 ]; then
		tail -n 15 "$log" >&2
	fi
	return "$status"
}

# shellcheck disable=SC2329  # called through `waiting`
as_root() {
	if [ "$(id -u)" -eq 0 ]; then
		"$@"
	else
		sudo "$@"
	fi
}

# apt_get WHAT ARGUMENT...: waits while a different program uses apt, as a new system's own updates
# do. apt's DPkg::Lock::Timeout would not wait for the lock on its lists.
apt_get() {
	local what="$1"
	local waited=0
	shift
	until waiting "$what" as_root env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get "$@" 2>/dev/null; do
		if ! grep -q 'Could not get lock' "$log" || [ "$waited" -ge "$APT_LOCK_SECONDS" ]; then
			tail -n 15 "$log" >&2
			fail "apt-get $* failed; see above"
		elif [ "$waited" -eq 0 ]; then
			say "  a different program uses apt: waiting until it has finished"
		fi
		sleep "$APT_PAUSE_SECONDS"
		waited=$((waited + APT_PAUSE_SECONDS))
	done
}

updated=
# install_packages WHY PACKAGE...
install_packages() {
	local why="$1"
	shift
	if ! command -v apt-get >/dev/null; then
		fail "missing: $* ($why); install it with this system's package manager"
	elif [ "$(id -u)" -ne 0 ] && ! command -v sudo >/dev/null; then
		fail "missing: $* ($why); ask an administrator for: apt-get install $*"
	fi
	say "Installing system packages: $* ($why)"
	# sudo asks for the password now, because the output of later commands goes into the log.
	# `sudo -v` asks even a user who needs none: https://github.com/sudo-project/sudo/issues/454
	if [ "$(id -u)" -ne 0 ] && ! sudo -n true 2>/dev/null; then
		sudo -v || fail "sudo is refused; have an administrator install: $*"
	fi
	if [ -z "$updated" ]; then
		apt_get 'reading the lists of packages' update -q
		updated=yes
	fi
	apt_get "installing $*" install -q -y --no-install-recommends "$@"
}

new_enough() {
	"$1" -c 'import sys; sys.exit(sys.version_info < (3, 15))' 2>/dev/null
}

# The locked packages have wheels for this version.
has_wheels() {
	"$1" -c 'import sys; sys.exit(sys.version_info[:2] != (3, 15))' 2>/dev/null
}

find_python() {
	python=${PYTHON-}
	if [ -n "$python" ] && new_enough "$python"; then
		return 0
	fi
	for python in python3 python3.15; do
		if has_wheels "$python"; then
			return 0
		fi
	done
	python=python3
	new_enough "$python"
}

require_python() {
	if find_python; then
		return 0
	elif [ "$(uname)" = Darwin ]; then
		fail 'cloudlet needs Python 3.15; run: brew install python@3.15'
	fi
	fail "cloudlet needs Python 3.15; install it with this system's package manager, or with: uv python install 3.15"
}

# shellcheck disable=SC2329  # called through `waiting`
pip_install() {
	printf '%s\n' "$@" | xargs -n 1 -P $# .venv/bin/python -m pip install --no-input \
		--disable-pip-version-check --cache-dir "$PWD/$cache/pip" --prefer-binary \
		--no-deps --require-hashes --requirement
}

make_venv() {
	local version
	require_python
	if ! has_wheels "$python"; then
		say "warning: with $("$python" --version), pip may need a compiler; if it fails, install Python 3.15 and remove .venv"
	fi
	if ! "$python" -c 'import ensurepip, venv' 2>/dev/null; then
		version=$("$python" -c 'import sys; print("%d.%d" % sys.version_info[:2])')
		install_packages "to make .venv with $python" "python$version-venv"
	fi
	say "Making .venv with $("$python" --version)"
	waiting 'making .venv' "$python" -m venv --clear .venv ||
		fail 'the Python environment could not be made; see above'
	say 'Installing Python packages into .venv'
	announced=yes
	# pip uses one processor. Three are safe while none replaces a package, so pip itself comes later.
	awk -v to="$cache/pins." '/^[^ #]/ { part = /^pip==/ ? "pip" : n++ % 3 } { print >(to part) }' requirements.txt
	waiting "$INSTALLING" pip_install "$cache"/pins.[0-2] || :
}

# As _lacks_capabilities in cloudlet/simulator/engine.py: CAP_NET_ADMIN and CAP_SYS_ADMIN.
lacks_capabilities() {
	local needed=$(((1 << 12) | (1 << 21)))
	local bounding_set
	if [ -e /run/systemd/system ] || [ -e /run/openrc/softlevel ]; then
		return 1
	fi
	bounding_set=$(sed -n 's/^CapBnd:[[:space:]]*//p' /proc/self/status 2>/dev/null)
	[ -n "$bounding_set" ] && [ $((0x$bounding_set & needed)) -ne "$needed" ]
}

# The simulator says what is wrong with an engine that the user has.
may_have_engine() {
	command -v docker >/dev/null || return 1
	[ -n "${DOCKER_HOST-}" ] || [ -S /var/run/docker.sock ] || docker version >/dev/null 2>&1
}

# As is_simulated in components/project/selection.py, which decides later if this misses an address.
uses_simulated_phones() {
	local simulated_address="^[^#]*address[\"' ]*:[\"' ]*10\.21[34]\.1\."
	[ "${STACK:-dev}" = dev ] && grep -qs "$simulated_address" "${PULUMI_OPTION_CONFIG_FILE:-Pulumi.dev.yaml}"
}

cannot_run_docker() {
	lacks_capabilities && ! may_have_engine
}

# is_first_simulated_up GOALS
is_first_simulated_up() {
	[ "$1" = up ] && [ ! -e .venv ] && uses_simulated_phones
}

# The simulator could say this only after the installation of Python and its packages.
if is_first_simulated_up "${1-}" && cannot_run_docker; then
	cat >&2 <<-'END'
		lab: simulated phones need Docker, which cannot start in a container without
		privileges: start the container with --privileged, or use a virtual machine
		lab: `make preview` and labs of real phones need no Docker
	END
	exit 1
fi

# Two at once would write the same files.
if command -v flock >/dev/null; then
	exec 9>.cloudlet/bootstrap.lock
	if ! flock -w "$LOCK_SECONDS" 9; then
		say 'Waiting for another bootstrap of this checkout'
		flock 9
	fi
fi

# $1 has make's goals. Some of them install Pulumi later, but only this script can install ssh.
# The word `packages` asks for no Pulumi at all.
later=
if command -v ssh >/dev/null || [ "${1-}" = packages ]; then
	later=${1-}
fi
if [ "$later" = up ] && [ ! -e .cloudlet/toolchain ]; then
	say 'step 1 of 3: Python packages'
fi

if ! [ -x .venv/bin/python ] || ! new_enough .venv/bin/python; then
	make_venv
elif ! [ -e .venv/bin/pip3 ]; then
	# uv makes an environment without pip, which this script and Pulumi need.
	if ! .venv/bin/python -m ensurepip >"$log" 2>&1; then
		make_venv
	fi
fi

wanted="$(cksum requirements.txt) $(.venv/bin/python --version)"
if [ "$(cat .venv/installed 2>/dev/null)" != "$wanted" ]; then
	if [ -z "$announced" ]; then
		say 'Installing Python packages into .venv'
	fi
	waiting "$INSTALLING" pip_install requirements.txt ||
		fail 'the Python packages could not be installed; see above'
	printf '%s\n' "$wanted" >.venv/installed
fi

# With this variable, which many containers have, each command would compile cloudlet several times.
if [ -n "${PYTHONDONTWRITEBYTECODE-}" ]; then
	compiled=cloudlet/__pycache__/compiled
	if [ ! -e "$compiled" ] || [ -n "$(find .venv/installed cloudlet components -newer "$compiled" \( -name installed -o -name '*.py' \))" ]; then
		.venv/bin/python -m compileall -qq -x rootfs cloudlet components || :
		touch "$compiled" 2>/dev/null || :
	fi
fi

# Go and others trust only the system's certificates; a bare Debian has none.
if [ -e /etc/debian_version ] && ! [ -e /etc/ssl/certs/ca-certificates.crt ]; then
	install_packages 'to trust download servers' ca-certificates
fi

case $later in
up | preview | refresh | 'refresh up' | packages) exit 0 ;;
esac
# Pulumi may take minutes to build, which is wasted if the simulated phones cannot start.
if [ "${1-}" = up ] && uses_simulated_phones && [ ! -e .cloudlet/toolchain ]; then
	.venv/bin/python -m cloudlet lab check 9>&-
fi
status=0
.venv/bin/python -m cloudlet.toolchain ensure || status=$?
if [ "$status" -eq "$SSH_IS_MISSING" ]; then
	install_packages "for Pulumi's Docker plugin" openssh-client
	status=0
	.venv/bin/python -m cloudlet.toolchain ensure || status=$?
fi
exit "$status"
