# Where a volume's files are, and what cloudlet puts beside them.
# shellcheck shell=sh

# New files are staged in NEW. `volume_replace.sh commit` then sets the volume's folder aside, and renames NEW to it.
NEW=cloudlet.new
# While `cp` overwrites files, the volume's own folder is NEW, and this one has the files that must still go into it.
NEW_CHANGES=cloudlet.new.changes
# Older releases kept the replaced files here until the services had restarted.
# shellcheck disable=SC2034 # for volume_replace.sh
OLD=cloudlet.old
# Folders that are half written or half deleted have this name and a number, so that swap never takes one.
# shellcheck disable=SC2034 # for volume.sh and volume_cp.sh
PART=cloudlet.part
# This file marks a volume that unpack made, until swap gives it its files. So an interrupted restore does not look done.
WAITS=cloudlet.waits
# This file has a number that grows when the volume gets a new home.
# shellcheck disable=SC2034 # for volume_home.sh and inventory.sh
GENERATION=cloudlet.generation
# This file says which scheduled backups the files contain; see components/storage/backups/backup_lineage.py.
ORIGIN=cloudlet.origin
# This file says which images have run on the files, and so goes wherever they go. Staged files have theirs in
# NEW_IMAGES, which is empty if nothing is known.
IMAGES=cloudlet.images
NEW_IMAGES=cloudlet.new.images
# The image record's name in a tar. It is no argument or tag, because an image's name may contain a secret.
# shellcheck disable=SC2034 # for capture.sh and staging.sh
PACKED_IMAGES=.cloudlet.images
# shellcheck disable=SC2034 # likewise
TAR_BLOCK=512
# This file is there while a new version is on trial with the volume, and has the Unix time at which that began.
# shellcheck disable=SC2034 # for volume_update.sh and copies.sh
TRIAL=cloudlet.trial
# An update's copy with this file has no files of its own. It has PHONE TIME of the scheduled backup that has them, or
# nothing if that did not fit. SCHEDULED_STATE has the state of the volume just before that backup.
# shellcheck disable=SC2034 # for the scripts of updates and of scheduled backups
SCHEDULED=cloudlet.scheduled SCHEDULED_STATE=cloudlet.scheduled.state
# This file makes the scheduled backups look at once what is due.
# shellcheck disable=SC2034 # likewise
LOOK_NOW=/run/cloudlet-copies.look
# This folder has the files that a mirror has replaced or removed; see set_aside_files.sh.
REPLACED=cloudlet.set-aside
# This file marks a volume that is in the store of a protected stack, and has the store's path.
# shellcheck disable=SC2034 # for volume.sh and inventory.sh
PROTECTED=cloudlet.protected

flush() { sync -f "$1" 2>/dev/null || sync; }

# BusyBox's df finds no file system for a folder in a subvolume.
free_kb() {
	local blocks
	blocks=$(stat -f -c '%a * %S' "$1")
	# shellcheck disable=SC2004  # without the $, sh reads only a number
	echo $(($blocks / 1024))
}

is_in_swap() { [ ! -d "$1" ] && [ -d "${1%/*}/$NEW" ]; }

# with_swap_lock FOLDER COMMAND...: an overwrite takes a while, and any listing of the volumes would finish it, too
with_swap_lock() {
	{
		flock 7
		shift
		"$@"
	} 7<"${1%/*}"
}

# apply_changes FOLDER: renames the files of NEW_CHANGES into NEW, and follows no link that a container has made there
apply_changes() (
	top=$(cd -P "${1%/*}" && pwd)/$NEW
	# shellcheck disable=SC2016 # the inner shell expands it
	find "${top%/*}/$NEW_CHANGES" -type d -exec sh -c '
		top=$1 changes=$2
		shift 2
		for inner; do
			target=$top${inner#"$changes"}
			cd -P "$target" && [ "$PWD" = "$target" ] || exit 1
			find "$inner" -mindepth 1 -maxdepth 1 ! -type d -print0 | xargs -0 -r mv -f -t . || exit 1
		done' sh "$top" "${top%/*}/$NEW_CHANGES" {} +
)

# finish_swap FOLDER: a swap that was killed between its two steps left the volume without a folder
finish_swap() {
	if is_in_swap "$1"; then
		with_swap_lock "$1" end_swap "$1"
	fi
}

# end_swap FOLDER: the volume gets its folder back even if a change fails, because it would otherwise count as lost
end_swap() {
	local status=0
	is_in_swap "$1" || return 0
	if [ -d "${1%/*}/$NEW_CHANGES" ]; then
		apply_changes "$1" || status=1
		rm -rf "${1%/*}/${NEW_CHANGES:?}"
	fi
	if [ -s "${1%/*}/$NEW_IMAGES" ]; then
		mv "${1%/*}/$NEW_IMAGES" "${1%/*}/$IMAGES"
	elif [ -e "${1%/*}/$NEW_IMAGES" ]; then
		rm -f "${1%/*}/$IMAGES" "${1%/*}/$NEW_IMAGES"
	fi
	rm -f "$1"
	mv "${1%/*}/$NEW" "$1" || return
	rm -f "${1%/*}/$WAITS"
	return "$status"
}

# copy_images FOLDER FILE: writes the image record of the files in FOLDER into FILE, or removes FILE if they have none
copy_images() {
	if [ -s "${1%/*}/$IMAGES" ]; then
		cp "${1%/*}/$IMAGES" "$2"
	else
		rm -f "$2"
	fi
}

# carry_records FOLDER BESIDE: gives the volume in BESIDE what belongs to the files in FOLDER, before their volume goes
carry_records() {
	local own="${1%/*}"
	copy_images "$1" "$2/$IMAGES" || return
	if [ -e "$own/$ORIGIN" ]; then
		cp "$own/$ORIGIN" "$2" || return
	fi
	# No link leads out of a store. These files stay only while the disk has room.
	if [ -d "$own/$REPLACED" ] && ! cp -alf "$own/$REPLACED" "$2" 2>/dev/null; then
		cp -a "$own/$REPLACED" "$2" || rm -rf "${2:?}/$REPLACED"
	fi
}

# is_sealed FOLDER: Docker starts no container with a volume whose folder is a broken link
is_sealed() { [ -L "$1" ] && [ ! -e "$1" ]; }

# name_for_old_data VOLUMES VOLUME: a name that no volume in the folder VOLUMES has
name_for_old_data() {
	local name
	while :; do
		name=$2.moved-$(date -u +%Y%m%d-%H%M%S)
		[ -e "$1/$name" ] || break
		sleep 1
	done
	echo "$name"
}

# last_change FOLDER: unlike a file's modification time, this time is also new after `cp -p` or a rename
last_change() {
	find "$1/" -exec stat -c %Z {} + 2>/dev/null | unwrap_times | awk '$1 > n + 0 { n = $1 } END { print n }'
}

folder_of() { docker volume inspect --format '{{.Mountpoint}}' "$1" 2>/dev/null; }
