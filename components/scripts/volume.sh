# As root. Reads and writes the files of Docker's volumes.
#   volume.sh look VOLUME            prints user:group, mode, a copy's size in KB, and the image record in base64
#   volume.sh capture VOLUME...      captures them at one moment, until standard input ends. It talks in lines:
#       it prints its ID           now `files` may be read
#       it reads `pause`           and prints `paused`, once the writers are
#       it reads `resume`          and prints `together`, or `alone` if that line came too late to be waited for.
#                                  Now `changes` may be read
#       If ONLY is set, it captures only the paths that begin so.
#   volume.sh files ID VOLUME        prints the files as a tar, while the services run
#   volume.sh changes ID VOLUME      prints a tar with what those files lack of the moment
#   volume.sh differences ID VOLUME  prints the folder that has the changes, the changed names, an empty name, and
#                                    all names as NAME/TYPE, each with a NUL after it. TYPE is a mode's first hex digit
#   volume.sh check ID VOLUME        fails if that folder no longer has the moment's files
#   volume.sh dump VOLUME CONTAINER  prints the tar that COMMAND prints in that container, and fails unless it restores.
#                                    If WITH_IMAGES is set, its first file is the image record
#   volume.sh whole VOLUME           prints one tar as cloudlet 0.11 does, and pauses the writers meanwhile
#   volume.sh release                undoes the pauses and ends the commands that a killed process has left
#   volume.sh unpack VOLUME STACK [USER:GROUP MODE]
#       unpacks a tar from standard input beside the volume's present files. With an owner, it stages them for
#       `volume_replace.sh commit`, and their image record is in the tar, or in the setting ENCODED_IMAGES. Without one,
#       they are a first pass.
#   volume.sh complete VOLUME        applies a tar of changes from standard input to the first pass, and stages the files
# shellcheck shell=sh
. include/capture.sh
. include/staging.sh

# Seconds for each piece of a tar, at most 4 MB: while a service is paused, and while none is.
STALL=60
LONG_STALL=120
# PostgreSQL prints nothing until its checkpoint is complete.
COMMAND_START=600
# Beside a volume: the files that wait for their changes.
FIRST_PASS=$PART.first

look() {
	local folder
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	printf '%s %s\n' "$(stat -c '%u:%g %a' "$folder")" "$(copy_kilobytes "$folder")"
	if [ -s "${folder%/*}/$IMAGES" ]; then
		base64 <"${folder%/*}/$IMAGES" | tr -d '\n'
	fi
}

capture() {
	local company=together
	local volume
	begin_capture
	for volume; do
		begin_pass "$volume"
	done
	echo "${own_record##*/}"
	read -r _ || return 0
	freeze "$@"
	echo paused
	for volume; do
		keep_changes "$volume"
	done
	bounded "$MEETING_SECONDS" sh -c 'read -r _' || company=alone
	if thaw; then
		echo "$company"
		cat >/dev/null
		return
	fi
	echo "$company"
	bounded "$(allowed_pause "$@")" cat >/dev/null || die "copying $* took too long, so its services have run on"
}

# join ID: sets $work to that of a running capture
join() {
	work=$TAKES/$1/work
	[ -d "$work" ] || die "the copy was interrupted on the phone"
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

# send SECONDS COMMAND VOLUME: streams what the command prints of the volume
send() {
	local volume="$3"
	# Otherwise a piece ends after 64 of tar's small writes, and starting dd takes longer than reading the files.
	local filling=iflag=fullblock
	begin_record
	stream "$1" "$1" "$2" "$volume" || die "copying $volume failed"
}

files() {
	join "$1"
	send "$LONG_STALL" print_files "$2"
}

changes() {
	join "$1"
	send "$STALL" print_changes "$2"
}

differences() {
	join "$1"
	(cd -P "$work/$2/changes" && printf '%s\000' "$PWD")
	marked_names "$work/$2/marked"
	printf '\000'
	LC_ALL=C awk '{ print $0 "/" substr($0, 1, 1) }' "$work/$2/after" | as_names
}

check() {
	join "$1"
	if needs_pause "$2"; then
		require_paused "$TAKES/$1" "$2"
	fi
}

# print_images FOLDER
print_images() {
	copy_images "$1" "$own_record/images"
	print_member "$own_record/images" "$PACKED_IMAGES"
}

# run_command VOLUME CONTAINER FOLDER: prints what COMMAND prints, and reads all of it as a restore would
run_command() {
	local mark="CLOUDLET_COPY=${own_record##*/}"
	if [ -n "${WITH_IMAGES-}" ]; then
		print_images "$3"
	fi
	echo "$mark" >"$own_record/command"
	mkfifo "$own_record/copy"
	summarize <"$own_record/copy" >"$own_record/summary" &
	{ docker exec -e "$mark" "$2" sh -c "$COMMAND" && rm "$own_record/command"; } | tee "$own_record/copy"
	wait "$!"
	[ ! -e "$own_record/command" ] || die "the command that copies $1 failed"
	check_archive "$@"
}

# summarize <TAR: prints the first name, and `complete` if the archive has its end. tar succeeds without that, so this
# asks for its numbers of blocks, with which it also prints the block that ends an archive.
summarize() {
	{ tar --block-number -tf - 2>/dev/null || echo failed; } |
		awk 'NR == 1 { sub(/^block [0-9]+: /, ""); print } END { if (NR > 1 && /Block of NULs \*\*$/) print "complete" }'
	cat >/dev/null
}

# check_archive VOLUME CONTAINER FOLDER
check_archive() {
	local first target
	if [ "$(sed 1d "$own_record/summary")" != complete ]; then
		die "the command that copies $1 printed no complete tar archive"
	fi
	first=$(head -n 1 "$own_record/summary")
	first=/${first#./}
	target=$(docker inspect --format "{{range .Mounts}}{{if eq .Name \"$1\"}}{{.Destination}}{{end}}{{end}}" "$2")
	case ${first#/}/ in
	"${target#/}"/* | "$target"/*)
		# The volume may really have a folder that is named as its mount point.
		[ -z "$target" ] || [ -e "$3$target" ] ||
			die "the command that copies $1 puts its files below $target, where a restore would hide them;" \
				"let it pack the folder's content, as \`tar -C $target -c .\` does"
		;;
	esac
}

dump() {
	local volume="$1"
	local folder
	folder=$(folder_of "$volume") || die "the volume $volume is not here"
	need_gnu_tar
	begin_record
	# A command may print too slowly to fill a piece in time, so there is no $filling.
	stream $((COMMAND_START + $(copy_kilobytes "$folder") / 1024)) "$LONG_STALL" run_command "$volume" "$2" "$folder"
}

# print_whole VOLUME: restic finds its old data only in the same bytes, so this uses the system's original tar
print_whole() {
	local folder original=''
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	if have apk; then
		original=busybox
	fi
	print_images "$folder"
	pause_writers "$1"
	list_attributes "$folder" >"$own_record/attributes"
	print_member "$own_record/attributes" "$PACKED_ATTRIBUTES"
	bounded $((PAUSE_SECONDS + $(copy_kilobytes "$folder") / 1024)) $original tar -C "$folder" --numeric-owner -cf - . || return
	require_paused "$own_record" "$1"
}

whole() { send "$STALL" print_whole "$1"; }

# or_discard FOLDER COMMAND...: a failed step leaves nothing that takes room
or_discard() {
	local folder="$1"
	shift
	if ! ("$@"); then
		discard "${folder%/*}"
		exit 1
	fi
}

unpack() {
	local folder
	need_gnu_tar
	folder=$(begin_staging "$1" "$2")
	or_discard "$folder" read_archive "$folder"
	if [ $# -gt 2 ]; then
		or_discard "$folder" end_staging "$folder" "$3" "$4"
	else
		# This takes long for a large volume, and a move completes it while its services are stopped.
		flush "$folder"
		mv "${folder%/*}" "${folder%/*/*}/$FIRST_PASS"
	fi
}

complete_staging() {
	local folder beside
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	beside=${folder%/*}
	# A killed run may still apply its changes, so this one takes the files for itself.
	mv "$beside/$FIRST_PASS" "$beside/$PART.$$" 2>/dev/null || die "a different command has removed the first copy of $1"
	folder=$beside/$PART.$$/files
	or_discard "$folder" read_archive "$folder"
	or_discard "$folder" end_staging "$folder"
}

main() {
	case $1 in
	complete) complete_staging "$2" ;;
	*) "$@" ;;
	esac
}

main "$@"
