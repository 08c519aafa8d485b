# As root. Copies the files of a volume for an update and its rollback. A copy takes the unchanged files from the backup
# of the update before.
#   volume_update.sh needs VOLUME    prints the KB that a copy would take
#   volume_update.sh prepare VOLUME NAME STACK PURPOSE
#                                    begins the set-aside copy NAME while the services run
#   volume_update.sh keep VOLUME NAME STACK PURPOSE
#                                    makes or completes that copy of a volume that no container uses. The inventory lists
#                                    it only when it is complete. That of a bind mount after a failed update stays
#                                    incomplete if it does not fit
#   volume_update.sh keep_paused STACK [VOLUME NAME]...
#                                    completes these pre-update backups during one pause of the volumes' writers
#   volume_update.sh link VOLUME     lets this name stand for the bind mount in the setting FOLDER, in the tasks above.
#                                    It prints its real path, and in a second line why it can get no backup, if so. It
#                                    prints nothing if that is no file or folder
#   volume_update.sh links           prints those names
#   volume_update.sh overwrite NAME VOLUME PRESENT
#                                    as `back`, but gives such a bind mount the files at once
#   volume_update.sh kept            prints NAME PURPOSE STACK for each complete copy that `keep` has made, and then PHONE TIME
#                                    if its files are in a scheduled backup
#   volume_update.sh lacks NAME      prints `yes` if that copy was given up for lack of room
#   volume_update.sh back NAME VOLUME PRESENT
#                                    stages the files of the copy NAME, for `volume_replace.sh commit`. PRESENT is the copy
#                                    of the volume's present files. Without room, it prints `linked`: then NAME must go
#                                    before a service starts. It also prints each earlier copy that it had to delete
#   volume_update.sh mark VOLUME MARK
#                                    leaves MARK in the volume's store, after a rollback has replaced its files
#   volume_update.sh marks STACK VOLUME...
#                                    prints the marks in the last snapshot that this standby has received
#   volume_update.sh free VOLUME...  if the disk is full, kills these volumes' containers, and makes room for Docker
#   volume_update.sh room            prints the free KB of the disk
#   volume_update.sh drop NAME       deletes a set-aside copy, also one that is still being made
#   volume_update.sh end VOLUME...   ends their trial, so that the scheduled backups go on
# shellcheck shell=sh
. include/volumes.sh
. include/duplicate.sh
. include/pauses.sh

MARK=cloudlet.put-back
# A copy leaves so much of the disk to the services.
SPARE_KB=102400

links() { ls "$links" 2>/dev/null || true; }

is_bound() { [ -L "$links/$1" ]; }

link() {
	if [ -d "${FOLDER:?}" ] || [ -f "$FOLDER" ]; then
		mkdir -p "$links"
		rm -f "$links/$1"
		ln -s "$FOLDER" "$links/$1"
		disk_of "$(readlink -f "$FOLDER")" >"$links/.$1.disk"
		kind_of "$FOLDER" >"$links/.$1.kind"
		flush "$links"
		readlink -f "$FOLDER"
		obstacle "$(readlink -f "$FOLDER")"
	fi
}

kind_of() {
	if [ -d "$1" ]; then
		echo folder
	elif [ -f "$1" ]; then
		echo file
	fi
}

# mounts: prints TYPE POINT/ for each, the innermost last
mounts() { awk '$3 != "autofs" { gsub(/\\040/, " ", $2); sub(/\/*$/, "/", $2); print $3, $2 }' /proc/mounts | LC_ALL=C sort -k 2; }

# disk_of PATH: prints the line of the mount that has it
disk_of() { mounts | WANTED=$1/ awk 'index(ENVIRON["WANTED"], substr($0, length($1) + 2)) == 1' | tail -n 1; }

# has_home PATH: whether it is or contains the home folder of a user who logs in, as cloudlet does
has_home() {
	cut -d : -f 6 /etc/passwd | while IFS= read -r home; do
		if contains " $home/" " ${1%/}/" && [ -e "$home/.ssh/authorized_keys" ]; then
			echo "$home"
		fi
	done | grep -q .
}

# obstacle PATH: prints why a rollback would replace more than an application's files there, or nothing
obstacle() {
	if contains " $(readlink -f "$volumes")/" " ${1%/}/"; then
		echo "has Docker's own files"
	elif has_home "$1"; then
		echo "has the home folder of a user of the phone"
	elif mounts | cut -d ' ' -f 2- | WANTED=$1/ awk 'index($0, ENVIRON["WANTED"]) == 1 && $0 != ENVIRON["WANTED"]' | grep -q .; then
		echo "has a further disk mounted inside it"
	elif disk_of "$1" | grep -qE '^(nfs|cifs|smb|ceph|fuse\.(sshfs|rclone|glusterfs))'; then
		echo "is on network storage"
	fi
}

# check_bound VOLUME: a link or a mount may have changed since `link`, and a disk may be missing
check_bound() {
	local path kind reason
	[ -e "$links/$1" ] || die "the bind mount $1 is missing; if it is on a disk, mount that again"
	path=$(readlink -f "$links/$1")
	kind=$(cat "$links/.$1.kind")
	[ "$(kind_of "$path")" = "$kind" ] || die "the bind mount $1 is no longer a $kind"
	[ "$(disk_of "$path")" = "$(cat "$links/.$1.disk")" ] || die "the bind mount $1 is not on its disk; mount that again"
	reason=$(obstacle "$path")
	[ -z "$reason" ] || die "the bind mount $1 $reason"
}

# source_of VOLUME: prints the folder with its files. For the bind mount of a single file, that has a copy of it.
source_of() {
	if ! is_bound "$1"; then
		folder_of "$1" || die "the volume $1 is not here"
		return
	fi
	check_bound "$1"
	if [ -d "$links/$1" ]; then
		(cd -P "$links/$1" && pwd)
	else
		rm -rf "${links:?}/.$1"
		mkdir -m 700 "$links/.$1"
		cp -pL "$links/$1" "$links/.$1/file" || die "the bind mount $1 cannot be read"
		echo "$links/.$1"
	fi
}

idle_source() {
	if is_bound "$1"; then
		source_of "$1"
	else
		idle_folder "$1"
	fi
}

purpose_of() { cut -d ' ' -f 1 "$volumes/$1/$PURPOSE" 2>/dev/null || true; }

is_kept() { [ -s "$volumes/$1/$PURPOSE" ] && [ ! -e "$volumes/$1/$WAITS" ]; }

# base_of VOLUME: prints the folder of the newest pre-update backup that a new copy can build on, or nothing.
# On a full disk, a rollback deletes the copies that share files with its backup. It must not delete the writes of an
# undone update, so no later copy builds on a backup from before those.
base_of() {
	local base=''
	local own
	for own in "$volumes/$1".moved-*; do
		case $(purpose_of "${own##*/}") in
		undone-update) base='' ;;
		before-update)
			if [ -s "$own/$COPIED_STATE" ] && is_kept "${own##*/}"; then
				base=$own
			fi
			;;
		esac
	done
	printf %s "$base"
}

# state_of_base BASE: prints the file with its state. Without a base, all files count as changed.
state_of_base() {
	if [ -n "$1" ]; then
		echo "$1/$COPIED_STATE"
	else
		echo /dev/null
	fi
}

needs() {
	local folder
	if is_bound "$1" && [ -f "$links/$1" ]; then
		check_bound "$1"
		# source_of copies it, too.
		stat -L -c %b "$links/$1"
		return
	fi
	folder=$(source_of "$1")
	state_of "$folder" | mark_changes "$(state_of_base "$(base_of "$1")")" - | marked_kilobytes "$folder" -
}

# fits KB
fits() { [ $(($1 + SPARE_KB)) -le "$(free_kb "$volumes")" ]; }

# first_pass FOLDER BASE: fills $unfinished. Its file `state` says what the copy is equal to.
first_pass() {
	into "$unfinished/before" state_of "$1" || return
	settle "$1" "$unfinished/before"
	into "$unfinished/marked" mark_changes "$(state_of_base "$2")" "$unfinished/before" || return
	fits "$(marked_kilobytes "$1" "$unfinished/marked")" || die "the copy would fill the disk"
	if [ -n "$2" ]; then
		link_folder "$2/_data" "$unfinished/files" || return
	else
		mkdir "$unfinished/files" || return
	fi
	catch_up "$1" "$unfinished/files" "$unfinished/marked" || return
	# The stopped services would otherwise wait for this.
	flush "$unfinished"
	mv "$unfinished/before" "$unfinished/state"
}

prepare() {
	local folder base
	folder=$(source_of "$1")
	base=$(base_of "$1")
	# An earlier run has made the copy, or `keep` will only link the files.
	if [ "$4" != before-update ] && { is_kept "$2" || [ -z "$base" ]; }; then
		return
	fi
	create_incomplete "$2" "$3"
	begin_duplicate "$volumes/$2"
	or_give_up first_pass "$folder" "$base"
}

# last_pass FOLDER
last_pass() {
	# A kill from here on leaves files of which no state is known.
	mv "$unfinished/state" "$unfinished/before" || return
	into "$unfinished/after" state_of "$1" || return
	into "$unfinished/marked" mark_changes "$unfinished/before" "$unfinished/after" running || return
	catch_up "$1" "$unfinished/files" "$unfinished/marked" || return
	mv "$unfinished/after" "$unfinished/state"
}

# check_room_for_back BASE: fails unless the files fit that the volume needs to be equal to BASE again
check_room_for_back() { fits "$(mark_changes "$unfinished/state" "$1/$COPIED_STATE" | marked_kilobytes "$1/_data" -)"; }

# copy_idle FOLDER NAME BASE: fills $unfinished
copy_idle() {
	unfinished=$volumes/$2/$PART.update
	if [ -e "$unfinished/state" ]; then
		or_give_up last_pass "$1"
	else
		begin_duplicate "$volumes/$2"
		or_give_up first_pass "$1" "$3"
	fi
}

# end_copy FOLDER NAME
end_copy() {
	unfinished=$volumes/$2/$PART.update
	mv "$unfinished/state" "$volumes/$2/$COPIED_STATE"
	end_duplicate "$1" "$volumes/$2"
}

keep() {
	local folder base kilobytes
	if [ "$4" = failed-update ] && is_bound "$1"; then
		kilobytes=$(needs "$1")
		if ! fits "$kilobytes"; then
			# The old version matters more than the files with which a failed one has filled the disk.
			create_incomplete "$2" "$3"
			echo "$4 $3" >"$volumes/$2/$PURPOSE"
			return
		fi
	fi
	folder=$(idle_source "$1")
	base=$(base_of "$1")
	create_incomplete "$2" "$3"
	echo "$4 $3" >"$volumes/$2/$PURPOSE"
	if [ "$4" = before-update ] || is_bound "$1" || ! can_link "$folder" "$volumes"; then
		copy_idle "$folder" "$2" "$base"
		end_copy "$folder" "$2"
	elif [ -n "$base" ] && (copy_idle "$folder" "$2" "$base" && check_room_for_back "$base") 2>/dev/null; then
		end_copy "$folder" "$2"
	else
		# The volume's files are about to be replaced, so they need no room.
		rm -f "$volumes/$2/$COPIED_STATE"
		duplicate "$folder" "$volumes/$2" link
	fi
	is_bound "$1" || idle_folder "$1" >/dev/null
	if [ "$4" = before-update ]; then
		begin_trial "$1" "$folder"
	fi
	complete_copy "$2"
	sync
}

# begin_trial VOLUME FOLDER
begin_trial() { is_bound "$1" || date +%s >"${2%/*}/$TRIAL"; }

# for_pairs FUNCTION [VOLUME NAME]...
for_pairs() {
	local action="$1"
	shift
	while [ $# -gt 0 ]; do
		"$action" "$1" "$2"
		shift 2
	done
}

begin_paused() {
	create_incomplete "$2" "$stack"
	echo "before-update $stack" >"$volumes/$2/$PURPOSE"
	used="$used $1"
}

copy_paused() {
	local folder
	folder=$(source_of "$1")
	[ -d "$folder" ] || die "this phone does not serve $1 just now"
	copy_idle "$folder" "$2" "$(base_of "$1")"
	# A rollback trusts this state, and the paused programs may have mapped their files.
	settle "$folder" "$unfinished/state"
}

end_paused() {
	local folder
	folder=$(source_of "$1")
	end_copy "$folder" "$2"
	begin_trial "$1" "$folder"
	complete_copy "$2"
}

# shellcheck disable=SC2086 # a list of volumes
keep_paused() {
	local stack="$1"
	local used=''
	shift
	for_pairs begin_paused "$@"
	# The paused services would otherwise wait for this.
	sync
	begin_record
	pause_writers $used
	for_pairs copy_paused "$@"
	require_paused "$own_record" $used
	resume "$own_record"
	for_pairs end_paused "$@"
	sync
}

kept() {
	local own purpose
	for own in "$volumes"/*.moved-*; do
		if is_kept "${own##*/}"; then
			read -r purpose <"$own/$PURPOSE"
			echo "${own##*/} $purpose$(sed 's/^/ /' "$own/$SCHEDULED" 2>/dev/null)"
		fi
	done
}

lacks() {
	if ! folder_of "$1" >/dev/null; then
		confirm_missing "$1"
		echo yes
	elif [ -e "$volumes/$1/$SCHEDULED" ] && [ ! -s "$volumes/$1/$SCHEDULED" ]; then
		echo yes
	fi
}

# mark_for_back NAME PRESENT: marks what has changed since the copy NAME
mark_for_back() {
	into "$unfinished/marked" mark_changes "$volumes/$2/$COPIED_STATE" "$volumes/$1/$COPIED_STATE" || return
	# Only tar gives folders all their metadata.
	sed -i 's/^= 4/+ 4/' "$unfinished/marked"
}

# take_back NAME FOLDER PRESENT: the volume keeps the files that have not changed since the copy NAME
take_back() {
	mark_for_back "$1" "$3" || return
	cp -dRl "$2/." "$unfinished/files" || return
	catch_up "$volumes/$1/_data" "$unfinished/files" "$unfinished/marked"
}

# free_for_links NAME VOLUME: a service's writes would change each copy that shares a file with the volume
free_for_links() {
	local sharer
	for sharer in $(sharers "$1"); do
		[ "$(purpose_of "$sharer")" != undone-update ] || die "the old files of $2 do not fit; make room"
		docker volume rm "$sharer" >/dev/null
		echo "$sharer"
	done
	rm -f "$volumes/$1/$COPIED_STATE"
}

back() {
	local source folder
	source=$(idle_folder "$1")
	folder=$(idle_folder "$2")
	if [ -s "$volumes/$1/$COPIED_STATE" ] && [ -s "$volumes/$3/$COPIED_STATE" ]; then
		begin_duplicate "${folder%/*}"
		or_give_up take_back "$1" "$folder" "$3"
		end_duplicate "$source" "${folder%/*}"
	elif fits "$(copy_kilobytes "$source")" || ! can_link "$source" "$folder"; then
		duplicate "$source" "${folder%/*}"
	else
		free_for_links "$1" "$2"
		duplicate "$source" "${folder%/*}" link
		echo linked
	fi
}

# PRESENT has every file that this replaces, unless `keep` has given it up. A second run completes one that was killed.
overwrite() {
	local source
	source=$(idle_folder "$1")
	is_kept "$3" || [ "$(purpose_of "$3")" = failed-update ] || die "the present files of $2 have no copy"
	check_bound "$2"
	if [ -d "$links/$2" ]; then
		overwrite_folder "$@" "$(readlink -f "$links/$2")"
	else
		rm -rf "${links:?}/.$2"
		cp -p "$source/file" "$(readlink -f "$links/$2")"
	fi
	if [ -e "$volumes/$3/$WAITS" ]; then
		drop "$3"
	fi
	sync
}

# is_beside_volumes FOLDER: no link leads out of a mount, even within one file system
is_beside_volumes() { [ "$(disk_of "$1")" = "$(disk_of "$(readlink -f "$volumes")")" ]; }

# overwrite_folder NAME VOLUME PRESENT FOLDER
overwrite_folder() {
	local errors
	if [ ! -s "$volumes/$1/$COPIED_STATE" ] && ! is_beside_volumes "$4"; then
		# No file of the folder has a line of this state, so all are copied.
		into "$volumes/$1/$COPIED_STATE.new" state_of "$volumes/$1/_data" || die "the old files of $2 cannot be listed"
		mv "$volumes/$1/$COPIED_STATE.new" "$volumes/$1/$COPIED_STATE"
	fi
	# Without a state, an earlier run may have begun to link the files.
	if [ -s "$volumes/$1/$COPIED_STATE" ]; then
		begin_duplicate "$volumes/$3"
		if errors=$(put_over "$1" "$4" "$3" 2>&1); then
			rm -rf "$unfinished"
			return
		fi
		rm -rf "$unfinished"
		if fits 0 || ! is_beside_volumes "$4"; then
			die "the old files of $2 cannot be copied; check that its disk is not full ($(echo "$errors" | head -n 1))"
		fi
	fi
	free_for_links "$1" "$2"
	find "$4/" -mindepth 1 -maxdepth 1 -exec rm -rf {} +
	link_folder "$volumes/$1/_data" "$4"
	echo linked
}

# put_over NAME FOLDER PRESENT: it deletes the changed files first, which makes room for their old versions
put_over() {
	is_kept "$3" || into "$volumes/$3/$COPIED_STATE" state_of "$2" || return
	mark_for_back "$1" "$3" && catch_up "$volumes/$1/_data" "$2" "$unfinished/marked"
}

mark() {
	local folder
	folder=$(idle_folder "$1")
	# Without a state, the copy with the newest write counts, and that must not be the one that was just set aside.
	touch "$folder"
	if [ -e "${folder%/*}/$PROTECTED" ]; then
		echo "$2" >"${folder%/*}/$MARK"
	fi
	sync
}

marks() {
	local store="/run/cloudlet-failover/$1/store"
	local snapshot volume
	shift
	snapshot=$(cat "$store/pins/latest" 2>/dev/null) || return 0
	for volume; do
		cat "$store/snapshots/$snapshot/$volume/$MARK" 2>/dev/null || true
	done
}

drop() {
	if folder_of "$1" >/dev/null; then
		docker volume rm "$1" >/dev/null
	else
		confirm_missing "$1"
	fi
}

# A container that is still writing would take the room at once.
free_disk() {
	local volume containers
	[ "$(free_mb "$volumes")" -lt "$FULL_DISK_MB" ] || return 0
	for volume; do
		# Docker's filter also takes the source of a bind mount.
		if is_bound "$volume"; then
			volume=$(readlink "$links/$volume")
		fi
		containers=$(docker ps -q --filter "volume=$volume") || die "Docker does not answer"
		# Docker fails for one that has ended already.
		echo "$containers" | xargs -r docker kill >/dev/null 2>&1 || true
	done
	make_room
}

end_trial() {
	local volume
	for volume; do
		rm -f "$volumes/$volume/$TRIAL"
		rm -rf "${links:?}/.$volume"
	done
	touch "$LOOK_NOW"
}

main() {
	local task="$1"
	shift
	volumes=$(volumes_folder)
	# With the records of bind mounts, because the copies of one outlive cloudlet's own folder.
	links=${volumes%/*}/cloudlet-image-records/bind-mounts
	case $task in
	free) free_disk "$@" ;;
	end) end_trial "$@" ;;
	room) free_kb "$volumes" ;;
	kept | lacks | needs | link | links) "$task" "$@" ;;
	prepare) with_copy "$2" prepare "$@" ;;
	keep) with_copy "$2" exclusively keep "$@" ;;
	drop)
		kill_duplicate "$1"
		with_copy "$1" exclusively drop "$@"
		;;
	*) exclusively "$task" "$@" ;;
	esac
}

main "$@"
