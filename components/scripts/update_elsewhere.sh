# As root. Gives an update a scheduled backup in the place of a copy for which this phone has no room.
#   update_elsewhere.sh obstacle VOLUME   prints why no other machine would take such a backup, or nothing
#   update_elsewhere.sh prepare VOLUME    makes a backup, so that the next one has only the changes
#   update_elsewhere.sh keep VOLUME NAME STACK PURPOSE
#                                         makes a backup, and the set-aside copy NAME, which has no files. It has the image
#                                         record and the backup's time, and that backup does not expire while NAME exists.
#                                         If a failed update has filled a disk, NAME gets no backup
# `read_copies.sh put_over` restores it.
# shellcheck shell=sh
. include/restic.sh
. include/sftp.sh
. include/capture.sh
. include/origins.sh
. include/repositories.sh
. include/meetings.sh
. include/saving.sh
. include/duplicate.sh

# For saving.sh. The update itself asks for this backup.
is_on_trial() { return 1; }

obstacle() {
	local reasons=''
	local folder place url why
	if [ ! -e "$PLACE/settings" ]; then
		echo "the lab makes no scheduled backups"
		return
	fi
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	kilobytes=$(copy_kilobytes "$folder")
	while read -r place url; do
		if [ -z "$url" ] || [ "$place" = "$PHONE" ]; then
			continue
		fi
		listing=$(snapshots "$url/$1" </dev/null)
		if ! why=$(printf '%s\n' "$listing" | sed -n 's/^unread //p' | grep .) &&
			why=$(check_room "$place" "$url/$1" passes </dev/null); then
			return
		fi
		reasons="$reasons${reasons:+; }$place: $why"
	done <<-END
		$(targets)
	END
	echo "${reasons:-no other machine gets its scheduled backups}"
}

# back_up VOLUME: prints the time of a new backup. It waits only for the backups of its own stack, which may be stopped.
back_up() (
	stack=$(awk -v volume="$1" '$1 == volume { print $3; exit }' "$PLACE/declared")
	exec 7>"/run/cloudlet-copies.stack.$stack" 8>"/run/cloudlet-copies.update.$1"
	flock 7
	occasion=update
	begin_capture
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	compare "$1" "$folder"
	begin_notes "$1" "$1" "$folder"
	save "$stack" "$1" >&2
	if [ -z "$first" ] || ! grep -qs '^places=.' "$PLACE/status/$1"; then
		die "the scheduled backup of $1 has failed: $failed"
	fi
	[ -n "$pass" ] || die "the scheduled backups of $1 have their old form, which a rollback cannot use; make room for them"
	date -u -d "@$(cat "$work/time")" +%FT%T
)

prepare() { back_up "$1" >/dev/null; }

keep() {
	local own="$volumes/$2"
	local fault="/run/cloudlet-update.$2.fault"
	local folder made
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	create_incomplete "$2" "$3"
	echo "$4 $3" >"$own/$PURPOSE"
	copy_images "$folder" "$own/$IMAGES"
	if [ "$4" = before-update ]; then
		# Each file that still has this state is equal to the backup.
		into "$own/$SCHEDULED_STATE" state_of "$folder" || die "the files of $1 cannot be listed"
		settle "$folder" "$own/$SCHEDULED_STATE"
	fi
	if made=$(back_up "$1" 2>"$fault"); then
		echo "$PHONE $made" >"$own/$SCHEDULED"
	elif [ "$4" = failed-update ] && { grep -q 'is full' "$fault" || [ "$(free_mb "$volumes")" -lt "$FULL_DISK_MB" ]; }; then
		# The old version matters more than the files with which a failed one has filled the disk.
		: >"$own/$SCHEDULED"
	else
		die "$(tail -n 1 "$fault")"
	fi
	date +%s >"${folder%/*}/$TRIAL"
	sync
	rm "$own/$WAITS"
	sync
}

main() {
	volumes=$(volumes_folder)
	case $1 in
	keep) with_copy "$3" "$@" </dev/null ;;
	*) "$@" </dev/null ;;
	esac
}

main "$@"
