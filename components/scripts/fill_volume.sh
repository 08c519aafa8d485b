# Copies the files of an archive into a volume. Runs in a BusyBox container.
# Arguments: the archive, the volume's folder, the owner of new files, and one more if a service may write the volume.
#
# A list in the volume has the checksum of each file as cloudlet wrote it. A file with a different
# checksum is the service's own, so it is neither replaced nor removed.
# In a volume that a service may write, other files are first set aside, and a database always stays.
# shellcheck shell=sh
set -eu

SET_ASIDE=.cloudlet-set-aside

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

# The checksum of a SQLite file says nothing, because its new rows may be in its journal. An encrypted one has no header.
is_database() {
	[ -n "$is_written" ] || return 1
	if [ -f "$volume/$1-wal" ] || [ -f "$volume/$1-journal" ]; then return 0; fi
	[ -f "$volume/$1" ] && [ "$(head -c 15 "$volume/$1" | tr -d '\000')" = 'SQLite format 3' ]
}

has_imported_database() {
	while IFS= read -r line; do
		if is_database "${line#* }"; then return 0; fi
	done <"$list"
	return 1
}

# Writes the paths that are removed or replaced into two files. Prints the lines of the list for databases that stay.
plan_changes() {
	: >"$work/removed"
	: >"$work/replaced"
	has_database=''
	if has_imported_database; then has_database=yes; fi
	while IFS= read -r line; do
		path=${line#* }
		checksum "$path"
		new=$sum
		checksum "$volume/$path"
		if [ -f "$path" ] || [ -L "$path" ]; then
			if [ "$sum" = "${line%% *}" ] && [ "$sum" != "$new" ] && ! is_database "$path"; then
				printf '%s\n' "$path" >>"$work/replaced"
			fi
		elif is_database "$path"; then
			printf '%s\n' "$line"
			printf 'kept %s, because it is a database\n' "$path" >&2
		elif [ "$sum" != "${line%% *}" ]; then
			continue
		elif [ -n "$has_database" ] && [ ! -d "$path" ]; then
			printf 'kept %s, because the database in this volume may refer to it\n' "$path" >&2
		else
			printf '%s\n' "$path" >>"$work/removed"
		fi
	done <"$list"
}

# In an archive, because a service may load every file below its folder. The random name keeps a web server from
# handing it out.
set_aside() {
	sort "$work/removed" "$work/replaced" >"$work/old"
	[ -n "$is_written" ] && [ -s "$work/old" ] || return 0
	mkdir -p "$volume/$SET_ASIDE"
	chmod 700 "$volume/$SET_ASIDE"
	random=$(head -c 16 /dev/urandom | sha256sum | cut -c 1-16)
	kept=$SET_ASIDE/$(date -u +%Y%m%d-%H%M%S)-$random.tar.gz
	# Some builds of BusyBox lack `tar -T`.
	set --
	while IFS= read -r path; do
		set -- "$@" "$path"
	done <"$work/old"
	tar -C "$volume" -cf "$work/old.tar" "$@"
	gzip <"$work/old.tar" >"$volume/$SET_ASIDE/part"
	chown -h "$owner" "$volume/$SET_ASIDE" "$volume/$SET_ASIDE/part"
	mv "$volume/$SET_ASIDE/part" "$volume/$kept"
	sync -f "$volume" 2>/dev/null || sync
	while IFS= read -r path; do
		printf 'set %s aside in %s\n' "$path" "$kept" >&2
	done <"$work/old"
}

remove_old_files() {
	while IFS= read -r path; do
		# The service may have written the file since it was set aside.
		checksum "$volume/$path"
		if listed "$sum" "$path"; then rm "$volume/$path"; fi
	done <"$work/removed"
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
		elif is_database "$path"; then
			printf 'kept %s, because it is a database; only the cp command of cloudlet replaces it\n' "$path" >&2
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
	archive=$1 volume=$2 owner=$3 is_written=${4-}
	list=$volume/.cloudlet-files
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	mkdir "$work/files"
	cd "$work/files"
	# Without root, tar applies the umask to the modes in the archive.
	(umask 0 && tar -xzf "$archive")
	[ -n "$(ls -A "$volume")" ] || chown "$owner" "$volume"
	[ -e "$list" ] || : >"$list"
	plan_changes >"$list.new"
	set_aside
	remove_old_files
	make_folders
	copy_files >>"$list.new"
	# After a power cut, the list must not name content that never reached the disk.
	sync -f "$volume" 2>/dev/null || sync
	mv "$list.new" "$list"
}

main "$@"
