# Copies the files of an archive into a volume. Runs in a BusyBox container.
# Arguments: the archive, the volume's folder, the owner of new files.
#
# A list in the volume has the checksum of each file as cloudlet wrote it. A file with a different
# checksum is the service's own, so it is neither replaced nor removed.
# shellcheck shell=sh
set -eu

checksum() {
	if [ -L "$1" ]; then
		sum=link$(readlink "$1" | sha256sum)
	elif [ -f "$1" ]; then
		sum=$(sha256sum <"$1")
	elif [ -e "$1" ]; then
		sum=other
	else
		sum=none
	fi
	sum=${sum%% *}
}

listed() {
	grep -qxF "$1 $2" "$list"
}

remove_old_files() {
	while IFS= read -r line; do
		path=${line#* }
		if [ -f "$path" ] || [ -L "$path" ]; then continue; fi
		checksum "$volume/$path"
		if [ "$sum" = "${line%% *}" ]; then rm "$volume/$path"; fi
	done <"$list"
}

make_folders() {
	find . -type d >"$work/folders"
	while IFS= read -r path; do
		[ ! -d "$volume/$path" ] || continue
		mkdir "$volume/$path"
		chown "$owner" "$volume/$path"
	done <"$work/folders"
}

# Prints the new list.
copy_files() {
	find . ! -type d >"$work/paths"
	while IFS= read -r path; do
		checksum "$path"
		new=$sum
		checksum "$volume/$path"
		printf '%s %s\n' "$new" "$path"
		if [ "$sum" = "$new" ]; then
			if [ ! -L "$path" ] && [ -x "$path" ]; then chmod +x "$volume/$path"; fi
		elif listed "$new" "$path"; then
			# The service changed or removed the file, and the archive has no newer one.
			continue
		elif [ "$sum" = none ] || listed "$sum" "$path"; then
			rm -f "$list.part"
			cp -a "$path" "$list.part"
			# Web servers and caches notice an edit by the file's time.
			[ -L "$path" ] || touch "$list.part"
			chown -h "$owner" "$list.part"
			mv -T "$list.part" "$volume/$path"
		else
			printf 'kept %s, because the service has changed it\n' "$path" >&2
		fi
	done <"$work/paths"
}

main() {
	archive=$1 volume=$2 owner=$3
	list=$volume/.cloudlet-files
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	mkdir "$work/files"
	cd "$work/files"
	# Without root, tar applies the umask to the modes in the archive.
	(umask 0 && tar -xzf "$archive")
	[ -n "$(ls -A "$volume")" ] || chown "$owner" "$volume"
	[ -e "$list" ] || : >"$list"
	remove_old_files
	make_folders
	copy_files >"$list.new"
	# After a power cut, the list must not name content that never reached the disk.
	sync -f "$volume" 2>/dev/null || sync
	mv "$list.new" "$list"
}

main "$@"
