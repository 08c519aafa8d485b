# As root. Looks at the files in the folder SUBPATH of SOURCE, and changes nothing. Both are settings. SOURCE is a path
# of the phone or a volume's name, in which * stands for any text.
#   volume_contents.sh written     prints files if a service has written any there, and else empty
#   volume_contents.sh databases   prints each file whose name matches the setting NAMES, or that is a SQLite database
# shellcheck shell=sh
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

main() {
	: "${SOURCE:?}" "${SUBPATH=}" "${NAMES=}"
	"$@"
}

main "$@"
