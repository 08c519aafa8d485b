# As root. Copies the files of a volume that no container uses, for an update and its way back.
#   volume_update.sh room VOLUME     prints in KB: its size, the room beside its files, and the room on the disk
#   volume_update.sh keep VOLUME NAME STACK [link]
#                                    makes the set-aside copy NAME, which the inventory lists only when it is complete
#   volume_update.sh stage NAME VOLUME
#                                    puts the files of NAME beside those of the volume, for `volume.sh swap`
#   volume_update.sh mark VOLUME MARK
#                                    makes that swap outlive a power cut, and leaves MARK in the volume's store
#   volume_update.sh marks STACK VOLUME...
#                                    prints the marks in the last snapshot that this standby has received
#   volume_update.sh drop NAME       deletes a set-aside copy, also an incomplete one
# `link` and stage make hard links where they can. The way back then needs no disk, which a migration may have filled.
# So only one of the two names may be written afterwards, and the other one must go.
# shellcheck shell=sh
. include/volumes.sh

MARK=cloudlet.put-back

# idle_folder VOLUME: prints its folder
idle_folder() {
	local found containers
	found=$(folder_of "$1") || die "the volume $1 is not here"
	finish_swap "$found"
	if [ ! -d "$found" ]; then
		die "this phone does not serve $1 just now"
	fi
	containers=$(docker ps --format '{{.Names}}' --filter "volume=$1") || die "Docker does not answer"
	if [ -n "$containers" ]; then
		die "$1 is still in use by $containers; stop that first"
	fi
	echo "$found"
}

# BusyBox's df finds no file system for a folder in a subvolume.
free_kb() {
	local blocks
	blocks=$(stat -f -c '%a * %S' "$1")
	# shellcheck disable=SC2004  # without the $, sh reads only a number
	echo $(($blocks / 1024))
}

room() {
	local folder size
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	# A running service may delete a file that du has just listed.
	size=$(du -sk "$folder" 2>/dev/null | cut -f 1)
	echo "${size:-0} $(free_kb "$folder") $(free_kb "$(docker_root '')")"
}

# duplicate FOLDER BESIDE HOW: BESIDE/$NEW is complete, or it does not exist
duplicate() {
	local unfinished="$2/$PART.update"
	local options=-a
	local errors
	rm -rf "$unfinished" "${2:?}/$NEW"
	if [ "$3" = link ] && [ "$(stat -c %d "$1")" = "$(stat -c %d "$2")" ]; then
		options=-al
	fi
	if ! errors=$(cp "$options" "$1" "$unfinished" 2>&1); then
		rm -rf "$unfinished"
		die "the files cannot be copied; check that the disk or store is not full ($(echo "$errors" | head -n 1))"
	fi
	sync
	mv "$unfinished" "$2/$NEW"
}

keep() {
	local folder own
	folder=$(idle_folder "$1")
	own=$(docker_root '')/volumes/$2
	mkdir -p "$own"
	touch "$own/$WAITS"
	docker volume create --label "com.docker.stack.namespace=$3" "$2" >/dev/null
	duplicate "$folder" "$own" "${4-}"
	idle_folder "$1" >/dev/null
	rm -rf "${own:?}/_data"
	finish_swap "$own/_data"
	sync
}

stage() {
	local kept folder
	kept=$(idle_folder "$1")
	folder=$(idle_folder "$2")
	duplicate "$kept" "${folder%/*}" link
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
	fi
}

# If the command on the computer is killed, its cp goes on here. The lock makes the next command wait for that cp.
main() {
	flock 9
	make_room
	"$@"
} 9>/run/cloudlet-update

main "$@"
