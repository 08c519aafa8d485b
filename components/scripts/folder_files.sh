# folder_files.sh VOLUME..., as root. Lists the files that this phone has of mounted folders: those in a mirror's
# VOLUME, or in a release's newest version. Prints `NAME SOURCE PATH` for each: the volume's name without .release, and a
# SOURCE as cloudlet's `cp` takes it.
# shellcheck shell=sh

# print_files NAME SOURCE FOLDER
print_files() (
	cd "$3" 2>/dev/null || return 0
	[ ! -e .cloudlet-keep ] || echo "$1 $2 ./.cloudlet-keep"
	find . \( -name '.cloudlet-*' -o -name __pycache__ \) -prune -o -type f -size +0 -print0 |
		tr '\n\000' '?\n' | sed "s|^|$1 $2 |"
)

main() {
	local volumes volume version
	volumes=$(docker_root '')/volumes
	for volume; do
		if [ "$volume" = "${volume%.release}" ]; then
			print_files "$volume" "$volume:/" "$volumes/$volume/_data"
		elif version=$(cat "$volumes/$volume/_data/newest" 2>/dev/null) && [ -n "$version" ]; then
			print_files "${volume%.release}" "$volume:/$version/" "$volumes/$volume/_data/$version"
		fi
	done
}

main "$@"
