# For lib.sh: installs packages, with apk or apt.
# shellcheck shell=sh

# run_package_manager NAME... Steps run at the same time, and apk and apt fail at once if their lock is
# taken, unless they get a time to wait.
run_package_manager() {
	if have apk; then
		apk add --wait "$PACKAGE_LOCK_SECONDS" --no-interactive "$@"
	elif have apt-get; then
		# That time does not apply to apt's lock on its lists.
		flock /etc/apt apt-get update -qq || return
		DEBIAN_FRONTEND=noninteractive apt-get -o "DPkg::Lock::Timeout=$PACKAGE_LOCK_SECONDS" install -y -qq "$@"
	fi
}

# apk_leaps <PLAN: prints each change in a plan of apk that no stable release of Alpine makes: a package is
# removed, or gets a different major or minor version. For musl, each new version counts.
# A line of the plan is `(2/14) Upgrading musl (1.2.4-r2 -> 1.2.5-r10)`.
apk_leaps() {
	sed -n 's/^( *[0-9]*\/[0-9]*) \(.*\))$/\1/p' | tr -d '(' | awk '
		function series(name, version, parts) {
			sub(/-r[0-9]+$/, "", version)
			split(version, parts, /[._]/)
			return name == "musl" ? version : parts[1] "." parts[2]
		}
		$1 == "Purging" { print $2, $3, "is removed" }
		$4 == "->" && series($2, $3) != series($2, $5) { print $2, $3, $4, $5 }'
}

# apk_base_upgrades: prints the newer versions of the system's base, as lines of a plan. `apk upgrade --simulate` prints
# only an error if any package has a conflict or a repository is missing, although `apk add` then works.
# A line of the list is `musl-1.2.4-r2  < 1.2.5-r10`.
apk_base_upgrades() {
	apk version -l '<' 2>/dev/null |
		sed -En 's/^(alpine-release|musl|libcrypto3)-([0-9][^ ]*) +< ([^ ]+).*/(1\/1) Upgrading \1 (\2 -> \3)/p'
}

# apk_misfits NAME...: prints how the system differs from the one for which these packages were built. apk would
# replace only a part of the system. It would also keep a library that is too old for the new programs:
# https://github.com/alpinelinux/docker-alpine/issues/383
apk_misfits() {
	# A simulation does not fetch the lists. If apk fails here, the installation prints why.
	apk update --wait "$PACKAGE_LOCK_SECONDS" >/dev/null 2>&1 || true
	apk_base_upgrades | apk_leaps
	apk add --simulate "$@" 2>/dev/null | apk_leaps
}

# refuse_old_system NAME...
refuse_old_system() {
	local misfits
	have apk || return 0
	misfits=$(apk_misfits "$@" </dev/null | awk '!seen[$0]++ && ++count <= 3 { printf "%s%s", (count > 1 ? ", " : ""), $0 }')
	if [ -n "$misfits" ]; then
		die "the system is too old for today's package $1 ($misfits), so cloudlet installed nothing. Flash a" \
			"current image; or run \`sudo apk upgrade --available\` on the phone, and reboot it"
	fi
}

# install_package NAME...
install_package() {
	refuse_old_system "$@"
	echo "installing $*"
	if ! run_package_manager "$@" </dev/null >/dev/null; then
		echo "cannot install $*; check that the phone reaches the internet, or install it by hand" >&2
		return 1
	fi
}

# BusyBox's tar ends at a file that shrinks, and drops holes, extended attributes and large user ids.
has_gnu_tar() { tar --version 2>/dev/null | grep -q GNU; }

# Standard output may be a stream of data.
need_gnu_tar() {
	has_gnu_tar && return
	install_package tar >&2 || exit
	# The shell may remember where BusyBox has its tar.
	hash -r
}
