# Captures volumes at one moment, and pauses their writers only for what has changed meanwhile. The design is in
# components/storage/volumes/README.md. The caller runs begin_capture, then begin_pass for each volume, reads each volume while its
# services run, and runs freeze and thaw. After that, print_changes has what its copy lacks.
#
# $work has a folder for each volume, with:
#   live      a link to its files
#   before    their state before the first pass
#   marked    their marked state at the moment
#   changes   the folder with the marked entries of that moment: a copy, or a link to a snapshot or to the paused files
# shellcheck shell=sh
. include/volumes.sh
. include/changes.sh
. include/pauses.sh

# The copy of the changes leaves so much of the disk to the services.
CAPTURE_SPARE_KB=102400
# A phone stays paused for at most so long until the other phones of its stack have paused, too.
# shellcheck disable=SC2034 # for volume.sh and meetings.sh
MEETING_SECONDS=2
# Without room for the changes, services stay paused while those are sent. They must not wait for a connection that
# broke, so that may last this long, and a second more for each megabyte.
PAUSE_SECONDS=60

# begin_capture: sets $work
begin_capture() {
	local root
	need_gnu_tar
	begin_record
	root=$(docker_root '')
	work=$own_record/work
	# Docker empties its tmp when it starts. With a full disk, the states fit into the memory.
	if [ "$(free_kb "$root")" -gt "$CAPTURE_SPARE_KB" ]; then
		ln -s "$root/tmp/cloudlet-capture.${own_record##*/}" "$work"
		(umask 077 && mkdir -p "$(readlink "$work")")
	else
		mkdir "$work"
	fi
}

# begin_pass VOLUME: comes before each reading of the running volume
begin_pass() {
	local folder
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	mkdir -p "$work/$1"
	ln -sfn "$folder" "$work/$1/live"
	into "$work/$1/before" state_of "$folder" || die "the files of $1 cannot be listed"
	settle "$folder" "$work/$1/before"
}

# snapshot_store VOLUME: links its changes to a snapshot of its failover store. Fails without a store, or for a full one.
snapshot_store() {
	local folder store snapshot
	folder=$(readlink "$work/$1/live")
	store=$(grep -s . "${folder%/*}/$PROTECTED") || return
	snapshot=$store/snapshots/${own_record##*/}
	if ! grep -qsxF "$snapshot" "$own_record/snapshot"; then
		echo "$snapshot" >>"$own_record/snapshot"
		echo "${own_record##*/}" >"${store%/*}/in_flight.${own_record##*/}"
		btrfs -q subvolume snapshot -r "$store/live" "$snapshot" || return
	fi
	[ -d "$snapshot" ] && ln -s "$snapshot/$1/_data" "$work/$1/changes"
}

# freeze VOLUME...: this is the moment. Sets $frozen to the volumes whose writers it has paused.
freeze() {
	local volume
	frozen=''
	drop_snapshots "$own_record"
	for volume; do
		rm -rf "$work/$volume/changes"
		snapshot_store "$volume" || frozen="$frozen $volume"
	done
	if [ -n "$frozen" ]; then
		# shellcheck disable=SC2086 # a list of volumes
		pause_writers $frozen
	fi
}

# keep_changes VOLUME: after freeze, copies its changes aside. Without the room for that, it needs the pause.
keep_changes() {
	local own="$work/$1"
	local folder source
	folder=$(readlink "$own/live")
	source=$(readlink "$own/changes") || source=$folder
	into "$own/after" state_of "$source" || die "the files of $1 cannot be listed"
	if [ "$(head -n 1 "$own/before" | cut -d ' ' -f 2)" != "$(head -n 1 "$own/after" | cut -d ' ' -f 2)" ]; then
		die "something has replaced $1 during the copy"
	fi
	into "$own/marked" mark_changes "$own/before" "$own/after" running || die "the changes of $1 cannot be listed"
	copy_images "$source" "$own/$PACKED_IMAGES" || exit
	[ "$source" = "$folder" ] || return 0
	if [ $(($(marked_kilobytes "$folder" "$own/marked") + CAPTURE_SPARE_KB)) -gt "$(free_kb "$own")" ]; then
		ln -s "$folder" "$own/changes"
		return
	fi
	mkdir "$own/changes"
	marked_names "$own/marked" | copy_names "$folder" "$own/changes" || die "the changes of $1 cannot be copied"
}

needs_pause() { [ "$(readlink "$work/$1/changes")" = "$(readlink "$work/$1/live")" ]; }

# thaw: after keep_changes, ends the pause. Fails, and leaves the pause, if the changes of a volume still need it.
thaw() {
	local volume
	[ -n "$frozen" ] || return 0
	# shellcheck disable=SC2086 # a list of volumes
	require_paused "$own_record" $frozen
	for volume in $frozen; do
		if needs_pause "$volume"; then
			return 1
		fi
	done
	resume "$own_record" || die "Docker cannot unpause the containers of$frozen"
}

# allowed_pause VOLUME...: after thaw has failed, prints for how many seconds the pause may go on
allowed_pause() {
	local megabytes=0
	local volume
	for volume; do
		megabytes=$((megabytes + $(marked_kilobytes "$work/$volume/changes" "$work/$volume/marked") / 1024))
	done
	echo $((PAUSE_SECONDS + megabytes))
}

# print_member FILE NAME: prints a file as a tar without its end, so that further files can follow
print_member() {
	local blocks
	[ -s "$1" ] || return 0
	blocks=$((1 + ($(stat -c %s "$1") + TAR_BLOCK - 1) / TAR_BLOCK))
	tar -C "${1%/*}" --format=ustar --transform="s/.*/$2/" -cf - "${1##*/}" | {
		head -c $((blocks * TAR_BLOCK))
		cat >/dev/null
	}
}

# print_files VOLUME: prints the first pass as a tar
print_files() { as_names <"$work/$1/before" | pack "$work/$1/live"; }

# print_changes VOLUME: prints a tar of the marked state, the image record and the marked entries
print_changes() {
	print_member "$work/$1/marked" "$PACKED_STATE" || return
	print_member "$work/$1/$PACKED_IMAGES" "$PACKED_IMAGES" || return
	marked_names "$work/$1/marked" | pack "$work/$1/changes" || return
	# pack overlooks missing files, and Docker deletes them when it restarts.
	[ -e "$work/$1/marked" ] || die "the copy of the changes of $1 is gone"
	if needs_pause "$1"; then
		require_paused "${work%/*}" "$1"
	fi
}
