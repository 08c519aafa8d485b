# As root. Looks at the sources of bind mounts.
#   phone_folders.sh PATH...   prints one word for each path: `missing`, `empty` or `filled`
# shellcheck shell=sh

state_of() {
	local entries
	if [ -d "$1" ]; then
		entries=$(ls -A "$1") || die "cannot read $1"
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
