# As root. Reads the copies that programs/copies.sh has made.
#   report                     prints what the phone knows about copies, for `make status`
#   compare_restored           compares restored volumes with their copies, and prints that part of the report
#   newest NAME [PHONE]        prints the newest copy that is not behind, a line of list for each place
#                              that has it. NAME is the volume's, with @PHONE for a service
#                              that runs on every phone. The second PHONE, here and below, asks for the newest copy
#                              that this phone made. Prints nothing only if there surely is no copy: if it finds none
#                              and cannot read a place, it fails
#   newest_away NAME [PHONE]   as newest, but asks only the places outside of the lab
#   list NAME [PHONE]          prints all copies, the newest first, as mark_behind does. Before
#                              them, it prints `unread PLACE: REASON` for each place that it cannot read
#   check NAME                 unpacks the newest copy of each place into a temporary folder, counts its files and
#                              deletes them. Its second line names the places that it cannot read
#   bring NAME STACK [PHONE [TIME]]
#                              stages the newest copy, or the one whose time begins so, for `volume_replace.sh commit`
# shellcheck shell=sh
. include/restic.sh
. include/volumes.sh
. include/attributes.sh
. include/origins.sh

KEPT=/var/lib/cloudlet-copies/volumes
# The status of dump if its command has accepted only a part of the copy.
CUT_OFF=99
# check leaves so much of the disk to the running services.
SPARE_MB=100
# choose skips the places that match this pattern.
skipped='^$'

# Prints VOLUME NAME for each volume that the lab declares, then for each that is in use. A volume may be both.
lab_volumes() { cat "$PLACE/declared" "$PLACE/in_use" 2>/dev/null; }

# each_origin COMMAND: calls COMMAND NAME FOLDER ORIGIN for each of the lab's volumes that has an origin here
each_origin() {
	local volumes volume name own
	volumes=$(docker_root '')/volumes
	lab_volumes | sort -u | while read -r volume name; do
		own=$(origin_of "$volumes/$volume/_data")
		if [ -n "$own" ]; then
			"$1" "$name" "$volumes/$volume/_data" "$own"
		fi
	done
}

# is_restored ORIGIN: whether the data was older than its branch, and did not begin empty
is_restored() { [ "${1%-*}" -gt 0 ] && [ "${1%-*}" -lt "${1#*-}" ]; }

# is_compared NAME ORIGIN: whether the last comparison was of this data
is_compared() { [ "$(compared "$1" origin)" = "$2" ]; }

# may_be_behind NAME ORIGIN: whether restored data has not been compared with every place yet
may_be_behind() {
	is_restored "$2" || return 1
	! is_compared "$1" "$2" || [ -n "$(compared "$1" unread)" ]
}

print_comparison() {
	local newer
	is_compared "$1" "$3" || return 0
	newer=$(compared "$1" newer)
	if [ -n "$newer" ] || may_be_behind "$1" "$3"; then
		printf 'compared\t%s\t%s\t%s\n' "$1" "$newer" "$(compared "$1" unread)"
	fi
}

compare_if_unknown() {
	if may_be_behind "$1" "$3"; then
		compare "$1" "$2"
	fi
}

compare_restored() {
	each_origin compare_if_unknown
	each_origin print_comparison
}

report() {
	local file name used times folder newest
	for file in "$PLACE"/status/*; do
		[ -s "$file" ] || continue
		name=${file##*/}
		used=$(yes_or_no grep -qs " $name\$" "$PLACE/in_use")
		printf 'made\t%s\t%s%s\n' "$name" "$(cut -d= -f2- "$file" | tr '\n' '\t')" "$used"
		times=$(cat "$PLACE/shrank/$name" 2>/dev/null || true)
		if [ -n "$times" ]; then
			printf 'shrank\t%s\t%s\t%s\n' "$name" "${times% *}" "${times#* }"
		fi
	done
	each_origin print_comparison
	lab_volumes | awk 'NF { print "needed\t" $2 }'
	for folder in "$KEPT"/*/snapshots; do
		newest=$(find "$folder" -type f -exec stat -c %Y {} + 2>/dev/null | unwrap_times | sort -n | tail -n 1)
		if [ -n "$newest" ]; then
			printf 'kept\t%s\t%s\n' "$(basename "${folder%/snapshots}")" "$newest"
		fi
	done
}

list() { grep -v -e "$skipped" "$PLACE/places" | all_snapshots "$@" | mark_behind; }

# choose NAME [PHONE [TIME]]: sets $chosen to the lines of list for one copy, and $unread to the unreadable places
choose() {
	local all
	[ -s "$PLACE/places" ] || die "cannot read the copies of $1: this phone has no list of their places"
	all=$(list "$1" "${2-}")
	chosen=$(printf '%s\n' "$all" | awk -v time="${3-}" '$1 != "unread" {
		if (time == "" && $NF != "behind") time = $1
		if (time != "" && index($1, time) == 1) print
	}')
	unread=$(printf '%s\n' "$all" | unread_places)
	if [ -z "$chosen" ] && [ -n "$unread" ]; then
		die "cannot read the copies of $1 on $unread"
	fi
}

newest() {
	choose "$@"
	if [ -n "$chosen" ]; then
		printf '%s\n' "$chosen"
	fi
}

newest_away() {
	skipped=' sftp://cloudlet-copies@'
	newest "$@"
}

# dump SNAPSHOT REPOSITORY BYTES COMMAND...: gives the command one copy as a tar
dump() {
	local snapshot="$1"
	local repository="$2"
	local end
	kilobytes=$(($3 / 1024))
	shift 3
	# tar accepts an archive that ends between two files, so restic must have succeeded, too. A pipe hides the status
	# of its first command, so the word `complete` goes around the pipe, on descriptor 3.
	end=$({
		{ ask_with_any_password "$repository" dump --no-lock "$snapshot" /files.tar 3>&- && echo complete >&3; } | "$@" >/dev/null
	} 3>&1) || return
	[ "$end" = complete ] || return "$CUT_OFF"
}

# tar may end before the zeros that follow the last file, and restic would fail.
unpack_for_check() { tar -C "$trial/files" -xf - && cat; }

check() {
	local snapshot repository bytes files needed
	choose "$1"
	[ -n "$chosen" ] || die "there is no copy of $1"
	# Global, for the trap. Beside the volume, the files could replace its own. Docker empties tmp when it starts.
	trial=$(docker_root '')/tmp/cloudlet-backup-test.$1
	trap 'rm -rf "$trial"' EXIT
	printf '%s\n' "$chosen" | while read -r _ _ _ _ snapshot repository bytes _; do
		rm -rf "$trial"
		(umask 077 && mkdir -p "$trial/files")
		needed=$((bytes / 1048576 + SPARE_MB))
		[ "$(free_kb "$trial")" -ge $((needed * 1024)) ] ||
			die "not tested, because that needs $needed MB free on the phone's disk; make room there"
		dump "$snapshot" "$repository" "$bytes" unpack_for_check ||
			die "the copy in $repository is damaged, or the connection broke"
	done
	rm -f "$trial/files/.$IMAGES" "$trial/files/$PACKED_ATTRIBUTES"
	files=$(find "$trial" -type f -print0 | tr -dc '\000' | wc -c)
	echo "$files $(du -sk "$trial/files" | cut -f 1) $(printf '%s\n' "$chosen" | head -n 1 | cut -d ' ' -f 1,2)"
	printf '%s\n' "$unread"
}

bring() {
	local owner mode snapshot repository bytes folder
	choose "$1" "${3-}" "${4-}"
	[ -n "$chosen" ] || die "there is no copy of $1${4:+ from $4}"
	while read -r _ _ owner mode snapshot repository bytes _; do
		if dump "$snapshot" "$repository" "$bytes" sh "$PLACE/volume.sh" unpack "${1%@*}" "$2" "$owner" "$mode"; then
			# Otherwise `make status` would advise the same restore again.
			rm -f "$PLACE/shrank/$1"
			return
		elif [ $? -eq "$CUT_OFF" ] && folder=$(folder_of "${1%@*}"); then
			# In a sealed volume, the next unpack would take these files for complete ones.
			rm -rf "${folder%/*}/${NEW:?}"
		fi
	done <<-END
		$chosen
	END
	die "the copy of $1 cannot be restored from any place, so the volume did not change"
}

main() { "$@"; }

main "$@"
