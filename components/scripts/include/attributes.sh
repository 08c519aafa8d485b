# The list of extended attributes in a backup of cloudlet 0.11, whose tar drops them. engine.sh installs the programs.
# shellcheck shell=sh

# Other names, such as SELinux's labels and btrfs's properties, belong to the phone.
CARRIED_ATTRIBUTES='^(user\.|trusted\.|system\.posix_acl_|security\.(capability|NTACL)$)'
ATTRIBUTES_SECONDS=3600
# The list's name in a volume's tar.
# shellcheck disable=SC2034 # for volume.sh and staging.sh
PACKED_ATTRIBUTES=.cloudlet.attributes

# Some builds of BusyBox have a getfattr, which knows neither this option nor those that we need.
has_attr() { getfattr --version >/dev/null 2>&1; }

# list_attributes FOLDER: prints nothing if no file has any, or if the phone could not install attr
list_attributes() {
	local errors
	has_attr || return 0
	{
		errors=$({
			cd "$1" && bounded "$ATTRIBUTES_SECONDS" getfattr -R -P -h -d -e hex -m "$CARRIED_ATTRIBUTES" .
		} 2>&1 >&3) && return
	} 3>&1
	# A FUSE file system may know no attributes at all.
	if errors=$(printf '%s\n' "$errors" | grep -vi 'not supported$'); then
		die "the extended attributes cannot be read in time ($(printf '%s\n' "$errors" | head -n 1))"
	fi
}

# is_inside TOP PATH: whether a path of a list leads through no link out of TOP, which is the present folder
is_inside() {
	local path="$2"
	local reached
	case $path in
	*\\*)
		if printf '%s\n' "$path" | sed -E 's/\\(00[1-7]|0[1-7][0-7]|[1-3][0-7][0-7])//g' | grep -qF "\\"; then
			return 1
		fi
		# The dot keeps a newline at the end of the name.
		path=$(printf '%b.' "$(printf '%s\n' "$path" | sed 's/\\/\\0/g')")
		path=${path%.}
		;;
	esac
	# setfattr drops carriage returns at the end of a line.
	case $path in */.. | */..[[:cntrl:]]*) return 1 ;; esac
	cd -P "${path%/*}/" 2>/dev/null || return 1
	reached=$PWD
	cd "$1" || return
	case $reached/ in
	"$1"/*) ;;
	*) return 1 ;;
	esac
}

# confined TOP <LIST: prints the list, or fails. A container can put a list of its own into its volume, and must not
# change the phone's files with it.
confined() (
	cd "$1" || exit
	while IFS= read -r line; do
		case $line in
		'# file: '*)
			line="# file: ./${line#'# file: '}"
			is_inside "$1" "${line#'# file: '}" || exit
			;;
		esac
		printf '%s\n' "$line"
	done
)

# set_attributes FOLDER LIST: if it fails, it prints the reason
set_attributes() {
	local top list errors
	[ -n "$2" ] || return 0
	if ! has_attr; then
		echo "this phone lacks the package attr; install it"
		return 1
	fi
	top=$(cd -P "$1" && pwd) || return
	if ! list=$(printf '%s\n' "$2" | confined "$top"); then
		echo "their list names a file outside of the volume"
		return 1
	fi
	errors=$(cd "$top" && printf '%s\n' "$list" | setfattr -h --restore=- 2>&1) && return
	# The list may have a socket, which no tar has.
	if errors=$(printf '%s\n' "$errors" | grep -v 'No such file or directory$'); then
		printf '%s\n' "$errors" | tail -n 1
		return 1
	fi
}
