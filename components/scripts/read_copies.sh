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
#   put_over VOLUME PHONE TIME NAME
#                              as bring, but needs no room: it first gives the idle volume itself these files. NAME is the
#                              set-aside copy for which update_elsewhere.sh has made that backup
#   open NAME PHONE TIME       unpacks the paths that begin with ONLY of that copy, and prints their folder. It deletes
#                              them when standard input ends
# For another phone's volume, SEEDS and PASSWORDS must come before this text; see include/backup_keys.sh.
# shellcheck shell=sh
. include/restic.sh
. include/volumes.sh
. include/staging.sh
. include/origins.sh
. include/duplicate.sh

KEPT=/var/lib/cloudlet-copies/volumes
# check and open leave so much of the disk to the running services.
SPARE_MB=100
# choose skips the places that match this pattern.
skipped='^$'

# Prints VOLUME NAME for each volume that the lab declares, then for each that is in use. A volume may be both.
lab_volumes() { cat "$PLACE/declared" "$PLACE/in_use" 2>/dev/null; }

# each_origin COMMAND: calls COMMAND NAME FOLDER ORIGIN for each of the lab's volumes that has an origin here
each_origin() {
	local volumes volume name own
	volumes=$(docker_root '')/volumes
	lab_volumes | cut -d ' ' -f 1,2 | sort -u | while read -r volume name; do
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

# read_tar REPOSITORY SNAPSHOT FILE FOLDER
read_tar() {
	local end
	# tar accepts an archive that ends between two files, so restic must have succeeded, too. A pipe hides the status
	# of its first command, so the word `complete` goes around the pipe, on descriptor 3.
	end=$({
		{ ask_with_any_password "$1" dump --no-lock "$2" "$3" 3>&- && echo complete >&3; } | read_archive "$4"
	} 3>&1) || return
	[ "$end" = complete ]
}

# read_copy SNAPSHOT REPOSITORY BYTES FOLDER [over]: unpacks a copy into an empty folder, or over a folder's files.
# $PATTERN limits a first pass to the paths that begin with $ONLY.
read_copy() {
	kilobytes=$(($3 / 1024))
	case $1 in
	*+*)
		ask_with_any_password "$2" restore --no-lock --sparse --target "$4" ${PATTERN:+--include "$PATTERN"} \
			${5:+--delete --overwrite=if-changed} "${1#*+}:/_data" >&2 &&
			read_tar "$2" "${1%+*}" /changes.tar "$4"
		;;
	*) read_tar "$2" "$1" /files.tar "$4" ;;
	esac
}

# begin_trial NAME: sets $trial to a temporary folder. Beside the volume, the files could replace its own. Docker empties
# tmp when it starts.
begin_trial() {
	need_gnu_tar
	trial=$(docker_root '')/tmp/cloudlet-backup-test.$1
	trap 'rm -rf "$trial"' EXIT
	trap 'exit 1' HUP INT TERM PIPE
}

# try_copy SNAPSHOT REPOSITORY BYTES NEEDED_BYTES: unpacks it into $trial/files
try_copy() {
	local needed=$(($4 / 1048576 + SPARE_MB))
	rm -rf "$trial"
	(umask 077 && mkdir -p "$trial/files")
	[ "$(free_kb "$trial")" -ge $((needed * 1024)) ] ||
		die "not unpacked, because that needs $needed MB free on the phone's disk; make room there"
	read_copy "$1" "$2" "$3" "$trial/files" && (finish_reading "$trial/files" /dev/null)
}

check() {
	local snapshot repository bytes files
	choose "$1"
	[ -n "$chosen" ] || die "there is no copy of $1"
	begin_trial "$1"
	printf '%s\n' "$chosen" | while read -r _ _ _ _ snapshot repository bytes _; do
		try_copy "$snapshot" "$repository" "$bytes" "$bytes" ||
			die "the copy in $repository is damaged, or the connection broke"
	done
	files=$(find "$trial/files" -type f -print0 | tr -dc '\000' | wc -c)
	echo "$files $(du -sk "$trial/files" | cut -f 1) $(printf '%s\n' "$chosen" | head -n 1 | cut -d ' ' -f 1,2)"
	printf '%s\n' "$unread"
}

# open_copy NAME PHONE TIME: sets $trial/files, from the first place that can be read
open_copy() {
	local snapshot repository bytes needed
	choose "$@"
	[ -n "$chosen" ] || die "there is no copy of $1 from $3"
	begin_trial "$1.$$"
	while read -r _ _ _ _ snapshot repository bytes _; do
		needed=$bytes
		if [ -n "$PATTERN" ] && contains "$snapshot" +; then
			needed=$(ask_with_any_password "$repository" ls --no-lock --long "${snapshot#*+}" |
				ONLY=" /_data/$ONLY" awk 'index($0, ENVIRON["ONLY"]) { sum += $4 } END { printf "%.0f\n", sum }')
		fi
		if try_copy "$snapshot" "$repository" "$bytes" "$needed"; then
			return
		fi
	done <<-END
		$chosen
	END
	die "the copy of $1 cannot be read from any place"
}

open() {
	open_copy "$@" </dev/null
	echo "$trial/files"
	cat >/dev/null
}

bring() {
	local owner mode snapshot repository bytes folder
	choose "$1" "${3-}" "${4-}"
	[ -n "$chosen" ] || die "there is no copy of $1${4:+ from $4}"
	need_gnu_tar
	while read -r _ _ owner mode snapshot repository bytes _; do
		folder=$(begin_staging "${1%@*}" "$2" </dev/null)
		if read_copy "$snapshot" "$repository" "$bytes" "$folder" && (end_staging "$folder" "$owner" "$mode"); then
			# Otherwise `make status` would advise the same restore again.
			rm -f "$PLACE/shrank/$1"
			return
		fi
		discard "${folder%/*}"
	done <<-END
		$chosen
	END
	die "the copy of $1 cannot be restored from any place, so the volume did not change"
}

# resized STATE <STATE: prints the entries, except folders, that the first state lacks or has with a different size
resized() {
	LC_ALL=C awk "$ENTRIES"'
	FILENAME == ARGV[1] { old[$3 path_of($0)]; next }
	!is_folder($1) && !(($3 path_of($0)) in old)' "$1" -
}

# expose_changes FOLDER STATE: restic deletes files last, when it may have filled the disk, and trusts a file's size and
# modification time. So this deletes what is surely new, and gives a new time to each other file that may have changed.
expose_changes() {
	local state=/dev/null
	if [ -s "$2" ]; then
		state=$2
		state_of "$1" | resized "$state" | as_names | (cd -P "$1" && xargs -0 -r rm -f)
	fi
	state_of "$1" | mark_changes "$state" - | LC_ALL=C sed -n '/^+ 8/p' | as_names | (cd -P "$1" && xargs -0 -r touch -c)
}

put_over() {
	local owner mode snapshot repository bytes folder
	volumes=$(volumes_folder)
	folder=$(idle_folder "$1")
	choose "$1" "$2" "$3"
	[ -n "$chosen" ] || die "there is no copy of $1 from $3"
	need_gnu_tar
	# No scheduled backup may take the files while only some are back.
	date +%s >"${folder%/*}/$TRIAL" || true
	while read -r _ _ owner mode snapshot repository bytes _; do
		expose_changes "$folder" "$volumes/$4/$SCHEDULED_STATE" </dev/null
		if (read_copy "$snapshot" "$repository" "$bytes" "$folder" over) </dev/null; then
			chown "$owner" "$folder"
			chmod "$mode" "$folder"
			finish_reading "$folder" "${folder%/*}/$IMAGES"
			duplicate "$folder" "${folder%/*}" link
			# The newest backup has the files that this has replaced.
			mkdir -p "$PLACE/due"
			touch "$PLACE/due/$1"
			return
		fi
	done <<-END
		$chosen
	END
	die "the old files of $1 cannot be read from any place"
}

main() {
	case $1 in
	put_over) exclusively "$@" ;;
	*) "$@" ;;
	esac
}

main "$@"
