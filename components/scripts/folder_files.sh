# As root. Shows what this phone has of mounted folders.
#   folder_files.sh list VOLUME...   prints `NAME SOURCE ./PATH` for each file of a mirror, an import, or a release's
#                                    newest version, and `NAME SOURCE ROLE` if the role is known. NAME is the volume's
#                                    name without .release, and SOURCE is as cloudlet's `cp` takes it. The volumes after
#                                    `--` get only their role
#   folder_files.sh written VOLUME   prints `CHECKSUM ./PATH` for each file that is not as a mirror has written it
# shellcheck shell=sh
. include/mirrors.sh

# find_files ACTION...: leaves out only cloudlet's own files. listing.py decides which of the others count.
find_files() { find . -name '.cloudlet-*' -prune -o -type f -size +0 "$@"; }

# print_files NAME SOURCE FOLDER
print_files() (
	[ -e "$3" ] || return 0
	cd "$3" || die "cannot read $1; check the phone's disk"
	[ ! -e "$KEEP" ] || echo "$1 $2 ./$KEEP"
	# The pipe hides a failure of find, so the last line says that the list is complete.
	names=$({ find_files -print0 && printf 'complete\000'; } | tr '\n\000' '?\n')
	[ "$(printf '%s\n' "$names" | tail -n 1)" = complete ] || die "cannot read $1; check the phone's disk"
	printf '%s\n' "$names" | sed "\$d; s|^|$1 $2 |"
)

# print_role VOLUME
print_role() {
	local own="$volumes/$1"
	# A restore brings the record back, and the oldest volumes have only the mark.
	if [ -e "$own/cloudlet.imported" ] || grep -qs '"role":"import"' "$own/cloudlet.images"; then
		echo "$1 $1:/ import"
	elif [ -s "$own/_data/$LIST" ]; then
		echo "$1 $1:/ mirror"
	fi
}

list() {
	local volume version
	local only_role=''
	for volume; do
		if [ "$volume" = -- ]; then
			only_role=yes
		elif [ -n "$only_role" ]; then
			print_role "$volume"
		elif [ "$volume" = "${volume%.release}" ]; then
			print_role "$volume"
			print_files "$volume" "$volume:/" "$volumes/$volume/_data"
		elif version=$(cat "$volumes/$volume/_data/newest" 2>/dev/null) && [ -n "$version" ]; then
			echo "${volume%.release} $volume:/$version/ release"
			print_files "${volume%.release}" "$volume:/$version/" "$volumes/$volume/_data/$version"
		fi
	done
}

written() {
	local sums
	cd "$volumes/$1/_data" || die "the volume $1 is not here"
	sums=$(find_files -exec sha256sum {} +) || die "cannot read $1; check the phone's disk"
	printf '%s' "$sums" | awk -v list="$LIST" '
		BEGIN { while ((getline line <list) > 0) listed[line] }
		{ sub("  ", " ") }
		!($0 in listed)'
}

main() {
	volumes=$(docker_root '')/volumes
	"$@"
}

main "$@"
