# Where a volume's files are, and what cloudlet puts beside them.
# shellcheck shell=sh disable=SC2034

# A container that still runs keeps the files that it started with, even after swap renamed their folder.
NEW=cloudlet.new
OLD=cloudlet.old
# Folders that are half written or half deleted have this name and a number, so that swap never takes one.
PART=cloudlet.part
# Stands beside a volume that unpack made, until it gets its files: an interrupted restore must not look done.
WAITS=cloudlet.waits
GENERATION=cloudlet.generation
# Stands beside a volume that is in the store of a protected stack, and has the store's path (store.sh).
PROTECTED=cloudlet.protected

# finish_swap FOLDER: a swap that was killed between its two steps left the volume without a folder
finish_swap() {
	[ ! -d "$1" ] && [ -d "${1%/*}/$NEW" ] || return 0
	rm -f "$1"
	mv "${1%/*}/$NEW" "$1"
	rm -f "${1%/*}/$WAITS"
}

# is_sealed FOLDER: Docker starts no container with a volume whose folder is a broken link
is_sealed() { [ -L "$1" ] && [ ! -e "$1" ]; }

# name_for_old_data VOLUMES VOLUME: a name that no volume in the folder VOLUMES has
name_for_old_data() {
	while old_name=$2.moved-$(date -u +%Y%m%d-%H%M%S) && [ -e "$1/$old_name" ]; do sleep 1; done
	echo "$old_name"
}

folder_of() { docker volume inspect --format '{{.Mountpoint}}' "$1" 2>/dev/null; }
