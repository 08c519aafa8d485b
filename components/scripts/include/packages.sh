# Finds a phone's pending updates and the end of its release, and records them for `status` and the alerts.
# shellcheck shell=sh

# `pending` has the lines of with_ages. survey.sh and monitoring's measure.sh read `state` and `release`.
PACKAGES=$CLOUDLET_DIR/packages
# The time limit for the download of the package lists. A check that never ends would record nothing.
LISTS_SECONDS=900

# quietly COMMAND...: shows what COMMAND printed only if it fails; sets $printed
quietly() { printed=$("$@" 2>&1 </dev/null) || die "$(printf '%s\n' "$printed" | tail -n 8)"; }

# download_lists COMMAND...: as quietly, with the time limit. BusyBox's timeout ends with the status of SIGTERM.
download_lists() {
	local status=0
	printed=$(bounded "$LISTS_SECONDS" "$@" 2>&1 </dev/null) || status=$?
	case $status in
	0) ;;
	124 | 143) die "the package lists did not arrive within $LISTS_SECONDS s" ;;
	*) die "$(printf '%s\n' "$printed" | tail -n 8)" ;;
	esac
}

# apk keeps the new version of a package whose script failed, and only `apk fix` lists that package.
# Until then, even a complete simulation fails, with a summary such as `1 error; 900 MiB in 300 packages`.
simulate_apk() {
	local action plan failed
	for action in upgrade fix; do
		if plan=$(apk "$action" --simulate 2>&1); then
			failed=no
		else
			failed=yes
		fi
		printf '%s\n' "$plan"
		if [ "$failed" = yes ] && ! printf '%s\n' "$plan" | grep -Eq '^[0-9]+ errors?;'; then
			return 1
		fi
	done
}

# Only `apk update` fails for an index that it could not renew. A simulation takes the cached one without a word.
apk_lists() {
	download_lists apk update --wait 60
	# Each repository has a line `v3.25.0-12-g1a2b3c [URL]`. Without any, apk succeeds, and finds nothing newer.
	contains "$printed" ' [' || die "apk has no repository; write one into /etc/apk/repositories"
}

apk_updates() {
	quietly simulate_apk
	# A line is `( 2/14) Upgrading musl (1.2.5-r9 -> 1.2.5-r10)`. Other verbs have one version, and a name may have a @tag.
	printf '%s\n' "$printed" | sed -n 's/^( *[0-9]*\/[0-9]*) \(.*\) \([^ @]*\)[^ ]* (\(.*\))$/\2 \3 \1/p' | awk '
		seen[$1]++ { next }
		$3 == "->" { print $1, $2, $4; next }
		{ print $1, ($3 == "Installing" ? "-" : $2), ($3 == "Purging" ? "-" : $2) }'
}

apt_lists() {
	# The steps that install a package take this lock, too, because apt does not wait for that of its lists.
	download_lists flock /etc/apt env LC_ALL=C apt-get -q -o APT::Update::Error-Mode=any update
	# Each source has a line before this one. Without any, apt succeeds, and finds nothing newer.
	case $printed in
	'Reading package lists'*) die "apt has no source; write one into /etc/apt/sources.list" ;;
	esac
}

apt_updates() {
	quietly apt-get -s upgrade --with-new-pkgs
	# A line is `Inst libc6 [2.41-1] (2.41-2 Debian)`. Conf alone is a package that an earlier upgrade left half installed.
	printf '%s\n' "$printed" | tr -d '()' | awk '
		($1 != "Inst" && $1 != "Conf") || seen[$2]++ { next }
		$3 ~ /^\[/ { print $2, substr($3, 2, length($3) - 2), $4; next }
		{ print $2, ($1 == "Inst" ? "-" : $3), $3 }'
}

# list_updates [cached]: prints the name, the installed version and the next one of each package that an upgrade changes.
# A missing version is -. With `cached`, it downloads no lists.
list_updates() {
	if have apk; then
		[ -n "$1" ] || apk_lists
		apk_updates
	elif have apt-get; then
		[ -n "$1" ] || apt_lists
		apt_updates
	else
		die "the phone has neither apk nor apt-get; upgrade it by hand"
	fi
}

# with_ages NOW <UPDATES: puts in front of each line when a check first found the installed version outdated
with_ages() {
	awk -v now="$1" -v file="$PACKAGES/pending" '
		BEGIN { while ((getline <file) > 0) if ($1 <= now + 0) since[$2 " " $3] = $1 }
		NF { key = $1 " " $2; print (key in since ? since[key] : now), $0 }'
}

# postmarketOS, which is now called Nura, supports a release until the month after the next one has come:
# see the page "Releases" in the documentation of https://gitlab.nura.eco/nura/pmaports
release_facts() {
	(
		# shellcheck source=/dev/null
		. /etc/os-release
		case ${ID-}:${VERSION_ID-} in
		postmarketos:v[2-9][0-9].06* | nura:v[2-9][0-9].06*) day=01-31 ;;
		postmarketos:v[2-9][0-9].12* | nura:v[2-9][0-9].12*) day=07-31 ;;
		*) day='' ;;
		esac
		if [ -n "$day" ]; then
			year=${VERSION_ID%%.*}
			day=$((2001 + ${year#v}))-$day
		fi
		printf 'release_name=%s\nrelease_ends=%s\n' "${PRETTY_NAME:-${ID-}}" "${SUPPORT_END:-$day}"
	) 2>/dev/null || true
}

# record FILE TEXT: does nothing in a lab without the daily check, because nothing would renew it. A full disk must not
# keep `upgrade` from working, and the old record then ages until it counts as unknown.
record() {
	[ -e "$CLOUDLET_DIR/check-packages" ] || return 0
	{ mkdir -p "$PACKAGES" && printf '%s\n' "$2" >"$PACKAGES/$1.$$" && mv "$PACKAGES/$1.$$" "$PACKAGES/$1"; } 2>/dev/null ||
		rm -f "$PACKAGES/$1.$$"
}

recorded() { sed -n "s/^packages_$1=//p" "$PACKAGES/state" 2>/dev/null || true; }

# record_state TRIED KNOWN ERROR. KNOWN is the time of the last check that succeeded, or else of the first one.
record_state() {
	record state "$(
		printf 'packages_tried=%s\npackages_known=%s\npackages_error=%s\n' "$@"
		sort -n "$PACKAGES/pending" 2>/dev/null |
			awk 'NF && !count++ { oldest = $1 } END { print "packages_count=" count + 0; print "packages_oldest=" oldest }'
	)"
}

# first_error <MESSAGES: apk and apt name the cause first, and end with a summary
first_error() { awk '!found { line = $0; found = /^(ERROR|WARNING|E|W):/ } END { print line }'; }

# check_packages [cached]: prints the lines of with_ages, and records them. A failed check keeps the updates that were known.
check_packages() {
	local now found known error
	now=$(date +%s)
	record release "$(release_facts)"
	if ! found=$(list_updates "${1-}" 2>&1); then
		known=$(recorded known)
		[ "${known:-$now}" -le "$now" ] || known=$now
		error=$(printf '%s\n' "$found" | first_error)
		record_state "$now" "${known:-$now}" "${error:-the package manager has failed}"
		die "$found"
	fi
	found=$(printf '%s\n' "$found" | with_ages "$now")
	record pending "$found"
	# Otherwise a disk that has refused the list would let the old one pass for today's.
	if [ "$(cat "$PACKAGES/pending" 2>/dev/null)" = "$found" ]; then
		record_state "$now" "$now" ''
	fi
	[ -z "$found" ] || printf '%s\n' "$found"
}
