# Where a volume's files are, and what cloudlet puts beside them.
# shellcheck shell=sh

# New files are staged in NEW. `volume_replace.sh commit` then sets the volume's folder aside, and renames NEW to it.
NEW=cloudlet.new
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

# finish_swap FOLDER: a swap that was killed between its two steps left the volume without a folder
finish_swap() {
	if [ -d "$1" ] || [ ! -d "${1%/*}/$NEW" ]; then
		return 0
	fi
	if [ -s "${1%/*}/$NEW_IMAGES" ]; then
		mv "${1%/*}/$NEW_IMAGES" "${1%/*}/$IMAGES"
	elif [ -e "${1%/*}/$NEW_IMAGES" ]; then
		rm -f "${1%/*}/$IMAGES" "${1%/*}/$NEW_IMAGES"
	fi
	rm -f "$1"
	mv "${1%/*}/$NEW" "$1"
	rm -f "${1%/*}/$WAITS"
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
