# As root. Reads and writes the files of Docker's volumes.
#   volume.sh look VOLUME            prints user:group, mode, a copy's size in KB, and the image record in base64
#   volume.sh take VOLUME CONTAINER...
#       prints the files as a tar, and pauses these containers meanwhile. If COMMAND is set, it runs in
#       the first container instead, prints the tar itself, and nothing is paused. A protected volume is read
#       from a snapshot, without a pause. If WITH_IMAGES is set, the tar's first file is the image record.
#       Without COMMAND, the list of the files' extended attributes comes next, if they have any.
#       If CHANGED is set, it is the last change of a volume that no container uses; a later one fails the copy.
#   volume.sh hold VOLUME SECONDS    pauses the volume's containers, prints a line, and unpauses them when standard
#       input ends. Fails if that takes SECONDS more than PAUSE_SECONDS, or if the pause did not last.
#   volume.sh release                unpauses the containers that a killed take left paused, and ends its COMMAND
#   volume.sh unpack VOLUME STACK USER:GROUP MODE
#       unpacks a tar from standard input beside the volume's present files, for `volume_replace.sh commit`.
#       The image record is in the tar, or in the setting ENCODED_IMAGES.
# shellcheck shell=sh
. include/volumes.sh
. include/discard.sh
. include/attributes.sh

# A paused service must not wait for a connection that broke: taking a volume may last this long, and a
# second more for each megabyte.
PAUSE_SECONDS=60
# Seconds for each piece of a tar, at most 4 MB: while a service is paused, and while none is.
STALL=60
LONG_STALL=120
# PostgreSQL prints nothing until its checkpoint is complete.
COMMAND_START=600
# Has a folder for each take, with the containers that it paused. No trap runs after SIGKILL.
TAKES=/run/cloudlet-copies.takes
# The image record's name in a tar. It is no argument or tag, because an image's name may contain a secret.
PACKED_IMAGES=.cloudlet.images
TAR_BLOCK=512

look() {
	local folder
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	printf '%s %s\n' "$(stat -c '%u:%g %a' "$folder")" "$(copy_kilobytes "$folder")"
	if [ -s "${folder%/*}/$IMAGES" ]; then
		base64 <"${folder%/*}/$IMAGES" | tr -d '\n'
	fi
}

# identity PID: prints PID.START, with the time of the process's start, because Linux uses a PID again. Prints nothing
# if the process has ended.
identity() { awk '$3 != "Z" { print $1 "." $22 }' "/proc/$1/stat" 2>/dev/null || true; }

is_paused() { [ "$(docker inspect --format '{{.State.Paused}}' "$1" 2>/dev/null)" = true ]; }

# may_be_paused CONTAINER: true also if Docker cannot tell. Unlike `inspect`, `ps` succeeds for a removed container.
may_be_paused() {
	local paused
	paused=$(docker ps -q --filter "id=$1" --filter status=paused 2>/dev/null) || return 0
	[ -n "$paused" ]
}

# end_command MARK: kills the processes with this variable. When `docker exec` dies, its command stays in the
# container for ever, and PostgreSQL keeps all its logs for a pg_basebackup that hangs.
end_command() {
	local process
	for process in /proc/[0-9]*; do
		if tr '\000' '\n' <"$process/environ" | grep -qxF "$1"; then
			kill -9 "${process##*/}" || true
		fi
	done 2>/dev/null
}

release() {
	local needed=''
	local ended=''
	local record process mark snapshot containers container
	for record in "$TAKES"/*; do
		[ -d "$record" ] || continue
		process=${record##*/}
		if [ "$(identity "${process%%.*}")" = "$process" ]; then
			needed="$needed $(cat "$record/paused" 2>/dev/null || true)"
		else
			ended="$ended $record"
		fi
	done
	for record in $ended; do
		if mark=$(grep -s . "$record/command"); then
			end_command "$mark"
		fi
		if snapshot=$(grep -s . "$record/snapshot"); then
			rm -f "${snapshot%/store/*}/in_flight.${snapshot##*/}"
			btrfs -q subvolume delete "$snapshot" 2>/dev/null || true
		fi
		containers=$(cat "$record/paused" 2>/dev/null || true)
		for container in $containers; do
			# `make backup` and a scheduled copy may read one volume at the same time.
			if contains "$needed " " $container "; then
				continue
			fi
			if ! docker unpause "$container" >/dev/null 2>&1 && may_be_paused "$container"; then
				# The record stays, so that the next release tries again.
				continue 2
			fi
		done
		rm -rf "$record"
	done
}

# relay FIRST NEXT: as cat, but fails if the first piece or a next one takes more seconds. After a broken
# connection, restic 0.18 and sshd neither read their input nor close it. $filling is an operand for dd, or empty.
relay() {
	local allowed="$1"
	local counts
	while bounded "$allowed" dd bs=65536 count=64 ${filling:+"$filling"} 2>"$own_record/counts"; do
		read -r counts _ <"$own_record/counts"
		[ "$counts" != 0+0 ] || return 0
		allowed=$2
	done
	return 1
}

# stream FIRST NEXT COMMAND...: prints the command's output through relay
stream() {
	local first="$1"
	local next="$2"
	shift 2
	mkfifo "$own_record/tar"
	"$@" >"$own_record/tar" </dev/null &
	if ! relay "$first" "$next" <"$own_record/tar"; then
		kill "$!" 2>/dev/null || true
		die "the copy of $volume made no progress"
	fi
	wait "$!"
}

# pack_record NAME: prints this file of $own_record as a tar without its end, so that the volume's files can follow
pack_record() {
	local bytes
	[ -s "$own_record/$1" ] || return 0
	bytes=$(stat -c %s "$own_record/$1")
	tar -C "$own_record" -cf "$own_record/record.tar" "$1"
	dd if="$own_record/record.tar" bs="$TAR_BLOCK" count=$((1 + (bytes + TAR_BLOCK - 1) / TAR_BLOCK)) 2>/dev/null |
		relay "$STALL" "$STALL" || die "the copy of $volume made no progress"
}

# pack_attributes FOLDER [SECONDS]
pack_attributes() {
	list_attributes "$@" >"$own_record/$PACKED_ATTRIBUTES"
	pack_record "$PACKED_ATTRIBUTES"
}

begin_record() {
	# Global, for the trap.
	own_record=$TAKES/$(identity $$)
	(umask 077 && mkdir -p "$own_record")
	trap 'mv "$own_record" "$own_record.ended" && release' EXIT
	trap 'exit 1' HUP INT TERM PIPE
}

# pause CONTAINER...
pause() {
	local container
	# Callers write a container's id in its long or its short form.
	printf '%.12s ' "$@" >"$own_record/paused"
	if ! docker pause "$@" >/dev/null 2>&1; then
		for container; do
			is_paused "$container" || die "Docker cannot pause the containers that use $volume"
		done
	fi
}

# require_paused CONTAINER...
require_paused() {
	local container
	for container; do
		is_paused "$container" || die "a container of $volume was unpaused during the copy"
	done
}

hold() {
	local volume="$1"
	local seconds=$((PAUSE_SECONDS + $2))
	local containers
	containers=$(docker ps -q --filter "volume=$volume") || die "Docker does not list the containers of $volume"
	# shellcheck disable=SC2086 # one word for each container
	set -- $containers
	begin_record
	if [ $# -gt 0 ]; then
		pause "$@"
	fi
	echo paused
	bounded "$seconds" cat >/dev/null || die "copying from $volume took too long, so its services have run on"
	require_paused "$@"
}

take() {
	local volume="$1"
	# Otherwise a piece ends after 64 of tar's small writes, and starting dd takes longer than reading the files.
	local filling=iflag=fullblock
	local folder megabytes mark store snapshot
	shift
	folder=$(folder_of "$volume") || die "the volume $volume is not here"
	megabytes=$(($(copy_kilobytes "$folder") / 1024))
	begin_record
	if [ -n "${WITH_IMAGES-}" ]; then
		copy_images "$folder" "$own_record/$PACKED_IMAGES"
		pack_record "$PACKED_IMAGES"
	fi
	if [ -n "${COMMAND-}" ]; then
		# A command may print too slowly to fill a piece in time.
		filling=''
		mark=CLOUDLET_COPY=${own_record##*/}
		echo "$mark" >"$own_record/command"
		stream $((COMMAND_START + megabytes)) "$LONG_STALL" docker exec -e "$mark" "$1" sh -c "$COMMAND" ||
			die "the command that copies $volume failed"
		rm "$own_record/command"
		return
	fi
	if store=$(grep -s . "${folder%/*}/$PROTECTED"); then
		snapshot=$store/snapshots/${own_record##*/}
		echo "$snapshot" >"$own_record/snapshot"
		echo "${own_record##*/}" >"${store%/*}/in_flight.${own_record##*/}"
		# A full store takes no snapshot, so the containers pause as usual.
		if btrfs -q subvolume snapshot -r "$store/live" "$snapshot"; then
			folder=$snapshot/$volume/_data
			# No container needs to pause.
			set --
			CHANGED=''
		fi
	fi
	if [ $# -eq 0 ]; then
		# No service waits, so a slow wifi may take its time.
		pack_attributes "$folder"
		stream "$LONG_STALL" "$LONG_STALL" tar -C "$folder" --numeric-owner -cf - . || die "copying $volume failed"
		if [ -n "${CHANGED-}" ] && [ "$(last_change "$folder")" != "$CHANGED" ]; then
			die "something began to write to $volume during the copy"
		fi
		return
	fi
	pause "$@"
	pack_attributes "$folder" $((PAUSE_SECONDS + megabytes))
	stream "$STALL" "$STALL" bounded $((PAUSE_SECONDS + megabytes)) tar -C "$folder" --numeric-owner -cf - . ||
		die "copying $volume failed or took too long"
	require_paused "$@"
}

unpack() {
	local folder root beside part list why
	if ! folder=$(folder_of "$1"); then
		confirm_missing "$1"
		# The mark comes first, so that the empty volume never exists without it.
		root=$(docker info --format '{{.DockerRootDir}}') || die "Docker does not answer"
		mkdir -p "${root:?}/volumes/$1"
		if [ ! -d "$root/volumes/$1/_data" ]; then
			touch "$root/volumes/$1/$WAITS"
		fi
		docker volume create --label "com.docker.stack.namespace=$2" "$1" >/dev/null
		folder=$(folder_of "$1")
	fi
	finish_swap "$folder"
	beside=${folder%/*}
	discard "$beside/$PART".* "$beside/$NEW"
	part=$beside/$PART.$$
	mkdir -m 700 "$part"
	if ! tar -C "$part" --numeric-owner -xpf -; then
		discard "$part"
		die "the files of $1 cannot be unpacked"
	fi
	# tar may end before the zeros that follow the last file, and their sender would fail.
	cat >/dev/null
	chown "$3" "$part"
	chmod "$4" "$part"
	printf '%s\n' "${ENCODED_IMAGES-}" | base64 -d >"$beside/$NEW_IMAGES"
	if [ -f "$part/$PACKED_IMAGES" ] && [ ! -L "$part/$PACKED_IMAGES" ]; then
		cat "$part/$PACKED_IMAGES" >"$beside/$NEW_IMAGES"
		rm "$part/$PACKED_IMAGES"
	fi
	if [ -f "$part/$PACKED_ATTRIBUTES" ] && [ ! -L "$part/$PACKED_ATTRIBUTES" ]; then
		list=$(cat "$part/$PACKED_ATTRIBUTES")
		rm "$part/$PACKED_ATTRIBUTES"
		if ! why=$(set_attributes "$part" "$list"); then
			discard "$part"
			die "the files of $1 cannot get their extended attributes: $why"
		fi
	fi
	# After a power cut, the folder could otherwise have its new name and empty files.
	flush "$part"
	mv "$part" "$beside/$NEW"
}

main() { "$@"; }

main "$@"
