# keep_release.sh VOLUME PARTS VERSION OWNER [ROOT'S PATH]... Keeps one version of a folder in VOLUME/VERSION, and removes
# the versions that no filler keeps. Runs in a BusyBox container. The folder PARTS has the pieces of a tar.gz.
# shellcheck shell=sh
set -eu

POLL_SECONDS=60
# Counted, because a phone's clock may jump. After a boot, the other versions' fillers have this long to start.
UNUSED_POLLS=60
KEPT_DAYS=30

# A full disk must neither empty the mark nor stop the filler.
mark_newest() {
	if echo "$version" >"newest.$version"; then
		mv "newest.$version" newest
	fi
}

# Docker starts no task before its subpath exists, so no task sees half of a version.
unpack() {
	local part="$version.part"
	local path
	rm -rf "$part"
	mkdir -m 755 "$part"
	# Without root, tar applies the umask to the modes in the archive.
	(umask 0 && cat "$parts"/* | tar -xzf - -C "$part")
	# Web servers and caches notice an edit by the file's time.
	find "$part" ! -type l -exec touch {} +
	chown -hR "$owner" "$part"
	for path; do
		chown -h 0:0 "$part/$path"
	done
	mark_newest
	sync -f . 2>/dev/null || sync
	mv -T "$part" "$version"
}

# A file that differs from this version may have no other copy, so it moves to old/VERSION.
discard() {
	local path
	(cd "$1" && find . -type f) | while IFS= read -r path; do
		if ! cmp -s "$1/$path" "$version/$path"; then
			mkdir -p "old/${1%.*}/${path%/*}" && mv "$1/$path" "old/${1%.*}/$path" || exit
		fi
	done || return
	rm -rf "$1"
}

# Flags each version, whose own filler clears the flag. Removes those that still have the last sweep's flag.
sweep() {
	local other
	for other in ????????; do
		if [ "$other" = "$version" ]; then
			continue
		elif [ -e "$other.unused.$version" ]; then
			mv -T "$other" "$other.old" && rm -f "$other".unused.*
		else
			touch "$other.unused.$version"
		fi
	done
	[ -d "$(cat newest)" ] || mark_newest
	for other in *.old; do
		[ ! -d "$other" ] || discard "$other"
	done
	[ ! -d old ] || find old -mindepth 1 -maxdepth 1 -mtime "+$KEPT_DAYS" -exec rm -rf {} +
}

main() {
	local polls=0
	cd "$1"
	parts=$2 version=$3 owner=$4
	shift 4
	trap exit TERM
	rm -f ./*".unused.$version"
	# A revert finds its version unpacked.
	[ ! -d "$version" ] || mark_newest
	while :; do
		rm -f "$version".unused.*
		[ -d "$version" ] || unpack "$@"
		if [ $((polls % UNUSED_POLLS)) -eq 0 ]; then
			sweep || echo 'cannot remove the old versions' >&2
		fi
		polls=$((polls + 1))
		sleep "$POLL_SECONDS" &
		wait "$!"
	done
}

main "$@"
