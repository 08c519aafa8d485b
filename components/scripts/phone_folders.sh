# As root. Looks at the sources of bind mounts.
#   phone_folders.sh PATH...   prints one word for each path: `missing`, `empty` or `filled`
# shellcheck shell=sh

state_of() {
	local entries point
	if [ -d "$1" ]; then
		entries=$(ls -A "$1") || die "cannot read $1"
		# Each phone has these mount points in /media.
		for point in cdrom floppy usb; do
			if [ -d "$1/$point" ] && [ -z "$(ls -A "$1/$point")" ]; then
				entries=$(printf '%s\n' "$entries" | sed "/^$point\$/d")
			fi
		done
		if [ -n "$entries" ]; then
			echo filled
		else
			echo empty
		fi
	elif [ -s "$1" ]; then
		echo filled
	elif [ -e "$1" ]; then
		echo empty
	else
		echo missing
	fi
}

main() {
	local path
	for path; do
		state_of "$path"
	done
}

main "$@"
