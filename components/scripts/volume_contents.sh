# As root. Looks at the files in the folder SUBPATH of SOURCE, and changes nothing. Both are settings. SOURCE is a path
# of the phone or a volume's name, in which * stands for any text.
#   volume_contents.sh written     prints files if a service has written any there, and else empty
#   volume_contents.sh databases   prints each file whose name matches the setting NAMES, or that is a SQLite database
#   volume_contents.sh listing     prints the time of the newest file, and then each of the folder's own entries that is a
#                                  file or contains one. It prints empty without files, and missing without SOURCE
# shellcheck shell=sh
. include/changes.sh
. include/mirrors.sh

# A database's files are near the top, and a photo library has too many for a whole search in each `up`.
DATABASE_DEPTH=5
SQLITE_PAGE_BYTES=512

# first_file prints a file below the present folder, or an error. It leaves out each file that is as a mirror has
# written it, because the user's computer still has that.
first_file() {
	if [ ! -s "$LIST" ]; then
		find "./$SUBPATH" ! -type d 2>&1 | head -n 1
		return
	fi
	find ".${SUBPATH:+/$SUBPATH}" \( -name __pycache__ -o -name '.cloudlet-*' \) -prune -o \
		-type f -exec sha256sum {} + 2>&1 | awk -v list="$LIST" '
		BEGIN { while ((getline line <list) > 0) listed[line] }
		{ sub("  ", " ") }
		!($0 in listed) { print; exit }'
}

written() {
	cd "$(docker_root '')/volumes/$SOURCE/_data" || die "this phone does not serve $SOURCE just now"
	if [ -e "./$SUBPATH" ] && [ -n "$(first_file)" ]; then
		echo files
	else
		echo empty
	fi
}

# databases_in PATH. Packages and tools keep databases that no service writes.
databases_in() {
	local kind file
	[ -e "$1" ] || return 0
	find -H "$1" -maxdepth "$DATABASE_DEPTH" \( -name node_modules -o -name site-packages -o -name .git -o \
		-name '.*_cache' -o -name .coverage -o -name Thumbs.db \) -prune -o -type f -exec stat -c '%s %n' {} + |
		NAMES=$NAMES awk -v page="$SQLITE_PAGE_BYTES" '
			{ size = $1; sub(/^[^ ]* /, ""); name = $0; sub(/.*\//, "", name) }
			name ~ "^(" ENVIRON["NAMES"] ")$" { print "named", $0; next }
			size > 0 && size % page == 0 { print "sized", $0 }' |
		while read -r kind file; do
			if [ "$kind" = named ] || [ "$(head -c 15 "$file" 2>/dev/null | tr -d '\000')" = 'SQLite format 3' ]; then
				printf '%s\n' "${file##*/}"
			fi
		done
}

databases() {
	local volumes folder
	case $SOURCE in
	/*) databases_in "$SOURCE" ;;
	*)
		volumes=$(docker_root '')/volumes
		# shellcheck disable=SC2231 # a pattern of names
		for folder in "$volumes"/$SOURCE/_data; do
			# A sealed volume has a broken link there.
			[ -d "$folder" ] || [ ! -L "$folder" ] || die "this phone does not serve $SOURCE just now"
			databases_in "$folder${SUBPATH:+/$SUBPATH}"
		done
		;;
	esac
}

# lacks_disk PATH: whether /etc/fstab has a disk for it that is not mounted
lacks_disk() {
	[ -e /etc/fstab ] && WANTED=$1/ awk '
		{ sub(/\/+$/, "", $2) }
		FILENAME == ARGV[1] { mounted[$2]; next }
		$1 ~ /^#/ || $2 !~ /^\// || $2 in mounted { next }
		{ gsub(/\\040/, " ", $2) }
		index(ENVIRON["WANTED"], $2 "/") == 1 { is_lacking = 1 }
		END { exit !is_lacking }' /proc/mounts /etc/fstab
}

# A new disk has lost+found, and cloudlet's marker. The empty last line shows awk that find has succeeded.
list_folder() {
	(cd "$1" && despite_changes find . \( -path ./lost+found -o -path ./.cloudlet-disk \) -prune -o \
		! -type d ! -type s -exec stat -c '%Y %n' {} + && echo) | LC_ALL=C awk '
		{ is_complete = $0 == "" }
		/^-?[0-9]+ \.\// {
			if (newest == "" || $1 + 0 > newest + 0) newest = $1
			split($0, parts, "/")
			names[parts[2]]
		}
		END {
			if (!is_complete) exit 1
			print (newest == "" ? "empty" : newest)
			for (name in names) print name
		}'
}

listing() {
	local path="$SOURCE"
	case $SOURCE in
	/*)
		if [ ! -e "$SOURCE" ] || lacks_disk "$(readlink -f "$SOURCE")"; then
			echo missing
			return
		fi
		;;
	*)
		path=$(docker_root '')/volumes/$SOURCE/_data
		[ -d "$path" ] || die "this phone does not serve $SOURCE just now"
		;;
	esac
	path=$path${SUBPATH:+/$SUBPATH}
	if [ -d "$path" ]; then
		list_folder "$path"
	elif [ -s "$path" ]; then
		stat -L -c %Y "$path"
	else
		echo empty
	fi
}

main() {
	: "${SOURCE:?}" "${SUBPATH=}" "${NAMES=}"
	"$@"
}

main "$@"
