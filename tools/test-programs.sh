#!/bin/sh
# Puts the programs that unit tests need into .venv/programs: BusyBox, the phones' shell; attr; and promtool.
# It unpacks this system's packages and does not install them. So it needs no root, starts no
# Prometheus, and does not replace the BusyBox with which the system boots.
set -eu
cd "$(dirname "$0")/.."
programs=$PWD/.venv/programs

if [ -x "$programs/busybox" ] && [ -x "$programs/setfattr" ] && [ -x "$programs/promtool" ]; then
	exit
fi
if ! command -v apt-get >/dev/null; then
	for program in busybox getfattr setfattr promtool; do
		if ! command -v "$program" >/dev/null; then
			echo "warning: some tests will fail without $program; install it with this system's package manager" >&2
		fi
	done
	exit
fi

echo "Unpacking BusyBox, attr and promtool into .venv"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM
cd "$scratch"
mkdir -p lists/partial cache "$programs"

# With our own lists of packages, because the system's lists may be old or missing.
packages() {
	apt-get -qq -o "Dir::State::Lists=$scratch/lists" -o "Dir::Cache=$scratch/cache" \
		-o "APT::Sandbox::User=$(id -un)" -o Acquire::Languages=none "$@"
}

# A source that fails may be one that we do not need.
packages update || true
packages download busybox attr
# Before Debian 13, promtool has no package of its own.
if ! packages download promtool 2>/dev/null; then
	packages download prometheus
fi
for package in ./*.deb; do
	dpkg-deb --extract "$package" files
done
for program in busybox getfattr setfattr promtool; do
	cp "$(find files -type f -path "*/bin/$program")" "$programs/$program.part"
	mv "$programs/$program.part" "$programs/$program"
done
