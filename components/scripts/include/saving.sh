# Backs up the volumes of one stack at one moment. Needs include/repositories.sh, include/capture.sh and
# include/meetings.sh.
#
# A backup has two snapshots: the first pass, in which restic reads the changed files of the running volume, and a tar
# with what changed until the pause. Only the second one has the tags that list a backup.
# $work/VOLUME/notes has the variables of one volume between the steps, in a line each.
# shellcheck shell=sh

# Much may change during a long first pass, so a further one follows before the pause.
LONG_PASS_SECONDS=60
MOST_PASSES=3
NOTED='volume name folder origin newer order kilobytes fingerprint first first_place pass failed skipped'

# begin_capture, compare and find_partners set these, and the caller $occasion: due, invited, retry or update.
own_record='' work='' origin='' partners='' foreign='' occasion=due

# fingerprint FOLDER: differs after a change, even if the clock has gone back
fingerprint() { find "$1/" -exec stat -c %Z {} + 2>/dev/null | sort | sha256sum | cut -c 1-16; }

# After compare, prints the order of a new copy.
next_order() {
	printf '%s\n' "$listing" | awk -v n="$(date +%s)" '
	NF && $1 != "unread" && $13 >= n + 0 { n = $13 + 1 }
	END { printf "%.0f\n", n }'
}

# Prints the places that may get this phone's copies. The other places are only read. A lone phone uses its own disk.
# shellcheck disable=SC2153 # from restic.sh
targets() { head -n "$TARGETS" "$PLACE/places" | awk -v own="$PHONE" -v all="$(wc -l <"$PLACE/places")" '$1 != own || all == 1'; }

# Prints the targets that need a backup and have a damaged snapshot. restic 0.20 can back up to such a place, but not
# copy to it.
damaged_targets() {
	local place url
	targets | head -n "$COPIES" | while read -r place url; do
		if contains "$listing" "unread $place: $DAMAGED"; then
			printf '%s %s\n' "$place" "$url"
		fi
	done
}

write_notes() {
	local key
	for key in $NOTED; do
		eval "printf '%s\\n' \"\$$key\""
	done >"$work/$volume/notes" || exit
}

# read_notes VOLUME
read_notes() {
	local key
	for key in $NOTED; do
		IFS= read -r "${key?}" || exit
	done <"$work/$1/notes"
	listing=$(cat "$work/$1/listing") || exit
}

# begin_notes VOLUME NAME FOLDER: after compare. NAME is what the volume's repositories are called.
begin_notes() {
	volume=$1 name=$2 folder=$3
	order=$(next_order)
	kilobytes=$(copy_kilobytes "$folder")
	fingerprint='' first='' first_place='' pass='' failed='' skipped=''
	mkdir "$work/$volume" || exit
	printf '%s\n' "$listing" >"$work/$volume/listing" || exit
	write_notes
}

# give_up PLACE REPOSITORY REASON
give_up() {
	failed="$failed${failed:+; }$1: $(explain "$2" "$3" | tr '\n' ' ' | sed 's/ $//')"
	skipped="$skipped $1 "
}

# open_locked REPOSITORY [OTHER]: two `restic init` at the same time both succeed, and damage the repository for good
open_locked() { (flock 9 && open_repository "$@") 9<"$PLACE"; }

# tags FILES: prints those that list a backup
tags() {
	printf '%s,files=%s,' "$(stat -c '%u:%g,%a' "$folder")" "$1"
	echo "origin=$origin,machine=$MACHINE,order=$order,fingerprint=$fingerprint"
}

# commander VOLUME: prints the running container in which the volume's backup command runs, if it has both
commander() {
	local containers
	# A rollback needs the very files.
	[ "$occasion" != update ] && [ -s "$PLACE/commands/$1" ] || return 0
	containers=$(docker ps -q --filter "label=com.docker.swarm.service.name=$(head -n 1 "$PLACE/commands/$1")") || return
	echo "$containers" | head -n 1
}

# save_tar REPOSITORY ARGUMENT...: backs up the one tar that volume.sh prints with these arguments
save_tar() {
	local repository="$1"
	local files
	shift
	files=$(find "$folder/" -type f -size +0 -print0 2>/dev/null | tr -dc '\000' | wc -c)
	fingerprint=$(fingerprint "$folder")
	attempt "$repository" backup --host "$PHONE" --tag "$(tags "$files")" --force --stdin-filename files.tar \
		--stdin-from-command -- sh "$PLACE/volume.sh" "$@"
}

# save_dump REPOSITORY CONTAINER
save_dump() (
	COMMAND=$(sed 1d "$PLACE/commands/$volume")
	export COMMAND WITH_IMAGES=yes
	save_tar "$1" dump "$volume" "$2"
)

# distrust <LINES: restic trusts a file's times. But a write through mmap, or within one tick, may have followed its read
# without a new time. So each file that has changed around a first pass gets a new time of its last change.
distrust() { as_names | (cd -P "$folder" && without_links xargs -0 -r touch -ach) 2>/dev/null; }

changed_files() { LC_ALL=C sed -n '/^+ 8/p'; }

# parent_in REPOSITORY: prints the first pass from which restic may take the unchanged files, or nothing
parent_in() {
	local last
	last=$(head -n 1 "$PLACE/passes/$name" 2>/dev/null) || return 0
	sed 1d "$PLACE/passes/$name" | distrust || return 0
	printf '%s\n' "$listing" | awk -v here="$1" -v pass="$last" '$6 == here && $15 == pass { sub(/.*\+/, "", $5); print $5; exit }'
}

# next_parent_in REPOSITORY: as parent_in, for a pass that follows $pass at once
next_parent_in() {
	into "$work/$volume/after" state_of "$folder" || return 0
	mark_changes "$work/$volume/before" "$work/$volume/after" running | changed_files | distrust || return 0
	ask "$1" snapshots --no-lock --json --tag "first-pass=$pass" 2>/dev/null | sed -n 's/.*"id":"\([0-9a-f]*\)".*/\1/p'
}

# note_pass: after the changes are marked, remembers them for parent_in
note_pass() {
	mkdir -p "$PLACE/passes"
	if { echo "$pass" && changed_files <"$work/$volume/marked"; } >"$PLACE/passes/$name.new"; then
		mv "$PLACE/passes/$name.new" "$PLACE/passes/$name"
	fi
}

# first_pass REPOSITORY OPTION: its snapshot has the folder _data. If it fails, it prints the reason.
first_pass() (
	begin_pass "$volume" 2>&1
	# shellcheck disable=SC2034 # for ask and attempt
	reads_volume=yes
	# restic reads the holes of sparse files, too.
	# shellcheck disable=SC2030 # only for this call's time limit
	kilobytes=$(awk '{ sum += $3 } END { printf "%.0f\n", sum / 1024 }' "$work/$volume/before")
	cd -P "$folder" || exit
	attempt "$1" backup --host "$PHONE" --tag "first-pass=$pass" --no-scan "${2:---force}" "../${PWD##*/}"
)

# first_passes REPOSITORY: sets $pass and $fingerprint, and $why if it fails
first_passes() {
	local count=1
	local parent began
	parent=$(parent_in "$1")
	while :; do
		pass=$(new_token)
		began=$(date +%s)
		why=$(first_pass "$1" "${parent:+--parent=$parent}") || return
		if [ "$count" -ge "$MOST_PASSES" ] || [ $(($(date +%s) - began)) -lt "$LONG_PASS_SECONDS" ]; then
			break
		fi
		count=$((count + 1))
		parent=$(next_parent_in "$1")
	done
	fingerprint=$(fingerprint "$folder")
}

# keeps_old_form PLACE REPOSITORY: the backups of cloudlet 0.11 share little data with single files. If this place, or one
# that gets the next copy, has no room for both, their form stays.
keeps_old_form() {
	local place repository
	while read -r place repository; do
		if printf '%s\n' "$listing" | awk -v here="$repository" '$6 == here && $15 == "-" { n++ } END { exit !n }' &&
			! check_room "$place" "$repository" passes && check_room "$place" "$repository" whole; then
			return 0
		fi >/dev/null </dev/null
	done <<-END
		$({ echo "$1 $2" && targets | head -n "$COPIES" | awk -v name="$name" '{ print $0 "/" name }'; } | sort -u)
	END
	return 1
}

# begin_at PLACE REPOSITORY: does all that precedes the pause, and sets $why if it fails. That is the whole backup if
# $pass stays empty.
begin_at() {
	local container
	if ! container=$(commander "$volume"); then
		why='Docker does not answer'
		return 1
	elif [ -n "$container" ]; then
		why=$(check_room "$1" "$2" whole && open_locked "$2" && save_dump "$2" "$container")
	elif keeps_old_form "$1" "$2" && check_room "$1" "$2" whole >/dev/null; then
		why=$(open_locked "$2" && save_tar "$2" whole "$volume")
	else
		why=$(check_room "$1" "$2" passes && open_locked "$2") && first_passes "$2"
	fi
}

# begin_backup VOLUME: begins it at the first place that takes it, which becomes $first
begin_backup() {
	local place url why
	read_notes "$1"
	first='' pass=''
	while [ -z "$first" ] && read -r place url; do
		if [ -z "$url" ] || contains "$skipped" " $place "; then
			continue
		fi
		if begin_at "$place" "$url/$name" </dev/null; then
			first=$url/$name first_place=$place
		else
			give_up "$place" "$url/$name" "$why"
			pass=''
		fi
	done <<-END
		$(damaged_targets)
		$(targets)
	END
	write_notes
	release
}

# take_moment STACK TOKEN VOLUME...: pauses, and keeps the changes. Writes the moment's name into $work/moment.
take_moment() {
	local stack="$1"
	local token="$2"
	local moment="$token"
	local volume
	shift 2
	if [ -n "$partners" ]; then
		meet "$stack" "$token" || true
	fi
	freeze "$@"
	announce_pause "$token" "$moment"
	for volume; do
		! is_on_trial "$(readlink "$work/$volume/live")" || die "an update of $volume began during the backup"
		keep_changes "$volume"
	done
	if [ "$moment" != "$token" ] && ! await_pauses "$stack" "$moment"; then
		moment=$token
	fi
	date +%s >"$work/time"
	echo "$moment" >"$work/moment"
	if ! thaw; then
		{ await $(($(allowed_pause "$@") * 10)) test ! -e "$own_record/paused" || resume "$own_record"; } >/dev/null 2>&1 7>&- 8>&- &
	fi
}

# save_changes MEMBERS: this snapshot makes the first pass a backup
# shellcheck disable=SC2031 # read_notes sets it
save_changes() {
	local files
	files=$(awk '$2 ~ /^8/ && $4 > 0 { n++ } END { print n + 0 }' "$work/$volume/marked")
	attempt "$first" backup --host "$PHONE" --time "$(date -u -d "@$(cat "$work/time")" '+%F %T')" \
		--tag "$(tags "$files"),bytes=$((kilobytes * 1024)),pass=$pass,moment=$(cat "$work/moment"),with=$1" \
		--force --stdin-filename changes.tar --stdin-from-command -- sh "$PLACE/volume.sh" changes "${own_record##*/}" "$volume"
}

# end_backups STACK VOLUME...: ends those that have a first pass. Sets $unsaved to the volumes whose place has failed.
end_backups() {
	local stack="$1"
	local token members fault why volume
	shift
	token=$(new_token)
	# shellcheck disable=SC2086 # a list of volumes
	members=$(printf '%s\n' "$@" $foreign | sort -u | tr '\n' +)
	# Other stacks must go on meanwhile: a partner may have begun with a different one.
	flock -u 8
	# The connections to the partners must not hold a pipe open, so the reason goes through a file.
	if (take_moment "$stack" "$token" "$@") 2>"$own_record/fault"; then
		fault=''
	else
		fault=$(tail -n 1 "$own_record/fault")
		fault=${fault:-the pause has failed}
	fi
	if [ -n "$partners" ]; then
		end_meeting "$stack" "$token"
	fi
	for volume; do
		read_notes "$volume"
		if [ -n "$fault" ]; then
			failed="$failed${failed:+; }$fault" first=''
		elif why=$(save_changes "${members%+}"); then
			note_pass
		else
			give_up "$first_place" "$first" "$why"
			first='' unsaved="$unsaved $volume"
		fi
		write_notes
	done
	resume "$own_record" || true
	drop_snapshots "$own_record"
	flock 8
}

# copy_to PLACE REPOSITORY: takes the copy from $first, so that the services pause only once
copy_to() {
	local form=passes
	local why readable
	[ -n "$pass" ] || form=whole
	check_room "$1" "$2" "$form" || return
	open_locked "$2" "$first" || return
	why=$(attempt "$2" copy --from-repo "$first" --from-password-file "$KEY_FILE") && return
	if ! contains "$why" "$DAMAGED"; then
		echo "$why"
		return 1
	fi
	# restic 0.20 copies nothing from a place with a damaged snapshot, unless it gets the ids of the others.
	readable=$(snapshots "$first" | awk '$1 != "unread" { print $5 }' | tr + ' ')
	# shellcheck disable=SC2086 # a list of snapshots
	attempt "$2" copy --from-repo "$first" --from-password-file "$KEY_FILE" $readable
}

# spread VOLUME: copies its backup to as many places as it needs, and writes down how that went
spread() {
	local there=''
	local count=0
	local shrank=''
	local place url why now made
	read_notes "$1"
	rm -rf "$work/$volume/changes"
	while [ -n "$first" ] && [ "$count" -lt "$COPIES" ] && read -r place url; do
		if [ -z "$url" ] || contains "$skipped" " $place "; then
			continue
		fi
		if why=$({ [ "$url/$name" = "$first" ] || copy_to "$place" "$url/$name"; } && thin_out "$url/$name"); then
			shrank=${shrank:-$(printf '%s\n' "$why" | sed -n 's/^shrank //p')}
			# No old backup is deleted there until the owner has removed the damaged one.
			why=$(printf '%s\n' "$why" | sed -n 's/^unread //p')
			if [ -n "$why" ]; then
				give_up "$place" "$url/$name" "$why"
			fi
			there="$there${there:+ }$place"
			count=$((count + 1))
		else
			give_up "$place" "$url/$name" "$why"
		fi
	done <<-END
		$(targets)
	END
	now=$(date +%s)
	made=$(sed -n 's/^made=//p' "$PLACE/status/$name" 2>/dev/null || true)
	if [ "$count" -gt 0 ]; then
		made=$now
		put_file "$PLACE/shrank/$name" 600 "$shrank" || true
	elif [ -z "$failed" ]; then
		failed="there is no second phone to back up to; write one, or an address, into backup.to"
	fi
	printf 'tried=%s\nmade=%s\nplaces=%s\nfailed=%s\n' "$now" "$made" "$there" "$failed" >"$PLACE/status/$name.new"
	mv "$PLACE/status/$name.new" "$PLACE/status/$name"
}

# save STACK VOLUME...: after begin_notes for each, with the lock 8
save() {
	local stack="$1"
	local unsaved waiting one
	shift
	if [ "$occasion" = due ] || [ "$occasion" = invited ]; then
		find_partners "$stack"
	fi
	if [ "$occasion" = due ]; then
		invite "$stack"
	fi
	unsaved=$*
	while [ -n "$unsaved" ]; do
		waiting=''
		for one in $unsaved; do
			begin_backup "$one"
			waiting="$waiting${pass:+ $one}"
		done
		unsaved=''
		# The partners wait for this phone, even if it has nothing to save.
		if [ -n "$waiting$partners" ]; then
			# shellcheck disable=SC2086 # a list of volumes
			end_backups "$stack" $waiting
		fi
		partners=''
	done
	for one; do
		spread "$one"
	done
}
