# As root. Copies single files into a volume and out of it, while its containers may run.
#   volume_cp.sh list VOLUME|FOLDER LEVELS STEP...
#       The STEPs lead to a path: . ./a ./a/b. It prints these fields, each with a NUL after it: the volume's folder;
#       its free blocks and their size; the FORMAT of each step, and of what is at most LEVELS below the last one;
#       then the name and the target of each link.
#   volume_cp.sh get FOLDER
#       prints files as a tar. NAMES has their names, with a NUL after each, in base64. If IS_FIRST_PASS is set, a file
#       that a service changes meanwhile may be missing or torn.
#   volume_cp.sh acls FOLDER
#       prints the POSIX ACLs of NAMES, as getfattr does.
#   volume_cp.sh put FOLDER USER:GROUP
#       reads a tar from standard input. What it has below `new` replaces nothing, what it has below `changed` does,
#       and its last file is `complete`. USER:GROUP gets the links. The file `acls` may have a list for setfattr.
#   volume_cp.sh drop_overwrites FOLDER
#       deletes what an interrupted overwrite has staged, and prints the free blocks and their size.
#   volume_cp.sh begin_overwrite FOLDER
#       prints a new folder beside it, for put.
#   volume_cp.sh overwrite FOLDER STAGED
#       replaces files of FOLDER by those in that new folder: all of them or none, even after a power cut.
#   volume_cp.sh remove FOLDER
#       deletes NAMES, as for get.
#   volume_cp.sh checksums FOLDER
#       prints a line for each of NAMES: its SHA-256, and sqlite or other.
#   volume_cp.sh set_rights FOLDER USER:GROUP MODE
#       changes the folders in NAMES, each of which begins with a slash.
#   volume_cp.sh set_times FOLDER
#       sets the modification time of the folders in NAMES, each of which is written as SECONDS/PATH.
# shellcheck shell=sh
. include/volumes.sh
. include/changes.sh
. include/discard.sh

# A name is bytes, and need not be UTF-8.
export LC_ALL=C
# GNU's tar would read a backslash in a name as an escape.
export TAR_OPTIONS=--no-unquote
# A name may have a line break, but never two slashes.
FORMAT='%f %s %Y %u:%g %n//'

exists() { [ -e "$1" ] || [ -L "$1" ]; }

is_folder() { [ -d "$1" ] && [ ! -L "$1" ]; }

# enter_volume FOLDER: fails after a move, and for a store that has closed
enter_volume() {
	cd -P "$1" 2>/dev/null || die "this phone does not serve the volume any more; run the command again"
}

# remove_old_parts FOLDER: deletes the files of each put whose process has ended. No trap runs after a power cut.
remove_old_parts() {
	local old_part
	for old_part in "${1%/*}/$PART".cp.*; do
		if ! grep -qsF "$1" "/proc/${old_part##*.}/cmdline"; then
			rm -rf "$old_part"
		fi
	done
}

# search ARGUMENT...: as find, but a service may delete a file meanwhile
search() {
	local errors
	{ errors=$(find "$@" 2>&1 >&3 | grep -v 'No such file or directory' || true); } 3>&1
	[ -z "$errors" ] || die "$errors"
}

# own_folder VOLUME
own_folder() {
	local folder options
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	options=$(docker volume inspect --format '{{.Options}}' "$1") || die "Docker has not described the volume $1"
	case $options in
	*device:*) die "$1 has its files on a device or a server; copy them there without cloudlet" ;;
	esac
	echo "$folder"
}

list() {
	local volume="$1"
	local levels="$2"
	local folder step
	shift 2
	case $volume in
	/*) folder=$volume ;;
	*) folder=$(own_folder "$volume") ;;
	esac
	enter_volume "$folder"
	remove_old_parts "$folder"
	printf '%s\000%s\000' "$folder" "$(stat -f -c '%a %S' .)"
	for step; do
		if exists "$step"; then
			stat -c "$FORMAT" "$step"
		fi
		if ! is_folder "$step"; then
			printf '\000'
			return
		fi
	done
	search "$step" -mindepth 1 -maxdepth "$levels" -exec stat -c "$FORMAT" {} +
	printf '\000'
	# shellcheck disable=SC2016 # the inner shell expands it
	search "$step" -maxdepth "$levels" -type l \
		-exec sh -c 'for link; do printf "%s\000" "$link"; readlink "$link"; printf "\000"; done' sh {} +
}

get() {
	enter_volume "$1"
	need_gnu_tar
	printf '%s' "$NAMES" | base64 -d |
		${IS_FIRST_PASS:+despite_changes} without_links tar --no-recursion --numeric-owner -cf - --null --files-from=- ||
		die "a file changed or cannot be read; run the command again"
}

# Some builds of BusyBox have a getfattr, which knows neither this option nor those that we need.
need_attr() {
	getfattr --version >/dev/null 2>&1 && return
	install_package attr >&2 || exit
	hash -r
}

acls() {
	enter_volume "$1"
	need_attr
	printf '%s' "$NAMES" | base64 -d | despite_changes without_links sh -c \
		'xargs -0 -r getfattr -h --absolute-names -d -e hex -m "^system\.posix_acl_" || exit 1'
}

# merge UNPACKED TARGET OPTION: renames the content of one folder into the other, with this option of mv
merge() {
	local inner
	for inner in "$1"/* "$1"/.[!.]* "$1"/..?*; do
		if is_folder "$inner" && exists "$2/${inner##*/}"; then
			merge "$inner" "$2/${inner##*/}" "$3"
		fi
	done
	# A container may put a link in the place of a folder at any moment. So this enters the folder first, and then asks
	# the kernel where it is. No container can move that folder out of the volume, and a rename follows no link.
	if ! cd -P "$2" 2>/dev/null || [ "$PWD" != "$2" ]; then
		die "something replaced a folder of the volume during the copy; run the command again"
	fi
	# Across file systems or btrfs subvolumes, mv would copy instead.
	if [ "$(stat -c %d . "$1" | uniq | wc -l)" -ne 1 ]; then
		die "a folder of the volume is a mount or a subvolume; choose a different target"
	fi
	if ! find "$1" -mindepth 1 -maxdepth 1 -exec mv "$3" -t . {} + || ! rmdir "$1" 2>/dev/null; then
		die "a file cannot get its name, or a service has taken that name meanwhile; run the command again"
	fi
}

put() {
	local top
	enter_volume "$1"
	top=$PWD
	# No container sees this folder, so none can redirect tar, or read half a file. It is global, for the trap.
	part=${top%/*}/$PART.cp.$$
	trap 'rm -rf "$part"' EXIT
	trap 'exit 1' HUP INT TERM PIPE
	mkdir -m 700 "$part" "$part/new" "$part/changed"
	# tar also succeeds if the connection breaks between two files.
	if ! tar -C "$part" --numeric-owner -xpf - || [ ! -e "$part/complete" ]; then
		die "the files cannot be unpacked"
	fi
	# tar may end before the zeros that follow the last file, and their sender would fail.
	cat >/dev/null
	# BusyBox's tar leaves links to root.
	find "$part" -type l -exec chown -h "$2" {} +
	if [ -e "$part/acls" ]; then
		need_attr
		(cd "$part" && setfattr -h --restore=acls) ||
			die "the files cannot get their ACLs on this phone; remove those with \`setfacl -R -b\`, and copy again"
	fi
	# After a power cut, a file could otherwise have its name and no content.
	sync -f "$part" 2>/dev/null || sync
	merge "$part/new" "$top" -n
	merge "$part/changed" "$top" -f
	sync -f "$part" 2>/dev/null || sync
	enter_volume "$1"
}

drop_overwrites() {
	enter_volume "$1"
	discard "${PWD%/*}/$PART".overwrite.*
	stat -f -c '%a %S' .
}

begin_overwrite() {
	enter_volume "$1"
	mktemp -d "${PWD%/*}/$PART.overwrite.XXXXXX"
}

# Docker starts no container while the volume lacks its folder. Whoever finds it so completes the swap.
swap_with_changes() {
	mv "$1" "${1%/*}/$NEW" || exit
	mv "$2" "${1%/*}/$NEW_CHANGES" || exit
	flush "${1%/*}"
	end_swap "$1" || die "a file cannot be replaced, so only some are; check the phone's disk"
	flush "$1"
}

overwrite() {
	local top
	enter_volume "$1"
	top=$PWD
	cd /
	[ -d "$2" ] || die "a different command has removed the copied files; run this one again"
	# A killed restore may have left these.
	discard "${top%/*}/$NEW" "${top%/*}/$NEW_CHANGES"
	rm -f "${top%/*}/$NEW_IMAGES"
	trap '' HUP PIPE
	with_swap_lock "$top" swap_with_changes "$top" "$2"
}

remove() {
	enter_volume "$1"
	# A container may put a link in the place of a folder at any moment.
	# shellcheck disable=SC2016 # the inner shell expands it
	printf '%s' "$NAMES" | base64 -d | without_links xargs -0 -r sh -c '
		top=$PWD
		for name; do
			path=$top/$name
			cd -P "${path%/*}" || exit 255
			[ "$PWD" = "${path%/*}" ] || exit 255
			rm -rf "./${path##*/}" || exit 255
		done' sh || die "something replaced a folder of the volume during the copy; run the command again"
}

checksums() {
	enter_volume "$1"
	# shellcheck disable=SC2016 # the inner shell expands it
	printf '%s' "$NAMES" | base64 -d | without_links xargs -0 -r sh -c '
		for name; do
			[ -f "./$name" ] && sum=$(sha256sum <"./$name") || exit 255
			kind=other
			if head -c 15 "./$name" | grep -q "SQLite format 3"; then
				kind=sqlite
			fi
			echo "${sum%% *} $kind"
		done' sh || die "a file changed or cannot be read; run the command again"
}

set_rights() {
	enter_volume "$1"
	# shellcheck disable=SC2016 # the inner shell expands it
	printf '%s' "$NAMES" | base64 -d | xargs -0 -r sh -c '
		top=$PWD owner=$1 mode=$2
		shift 2
		for name; do
			path=$top${name%/}
			cd -P "$path" || exit 255
			[ "$PWD" = "$path" ] || exit 255
			chown "$owner" . || exit 255
			chmod "$mode" . || exit 255
		done' sh "$2" "$3" || die "something replaced a folder of the volume during the copy; run the command again"
}

set_times() {
	enter_volume "$1"
	# shellcheck disable=SC2016 # the inner shell expands it
	printf '%s' "$NAMES" | base64 -d | TZ=UTC xargs -0 -r sh -c '
		top=$PWD
		for name; do
			path=$top/${name#*/}
			cd -P "$path" || exit 255
			[ "$PWD" = "$path" ] || exit 255
			touch -d "@${name%%/*}" . || exit 255
		done' sh || die "something replaced a folder of the volume during the copy; run the command again"
}

main() { "$@"; }

main "$@"
