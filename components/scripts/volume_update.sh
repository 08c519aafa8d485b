# As root. Copies the files of a volume that no container uses, for an update and its rollback.
#   volume_update.sh keep VOLUME NAME STACK PURPOSE [link]
#                                    makes the set-aside copy NAME, which the inventory lists only when it is complete
#   volume_update.sh kept            prints NAME PURPOSE STACK for each complete copy that `keep` has made
#   volume_update.sh mark VOLUME MARK
#                                    leaves MARK in the volume's store, after a rollback has replaced its files
#   volume_update.sh marks STACK VOLUME...
#                                    prints the marks in the last snapshot that this standby has received
#   volume_update.sh free VOLUME...  if the disk is full, kills these volumes' containers, and makes room for Docker
#   volume_update.sh drop NAME       deletes a set-aside copy, also one that is still being made
# `link` makes hard links where it can. A rollback then needs no disk, which a migration may have filled.
# So only one of the two names may be written afterwards, and the other one must go.
# shellcheck shell=sh
. include/volumes.sh
. include/attributes.sh
. include/duplicate.sh

MARK=cloudlet.put-back
PURPOSE=cloudlet.purpose

keep() {
	local folder
	folder=$(idle_folder "$1")
	create_incomplete "$2" "$3"
	echo "$4 $3" >"$volumes/$2/$PURPOSE"
	duplicate "$folder" "$volumes/$2" "${5-}"
	idle_folder "$1" >/dev/null
	complete_copy "$2"
	sync
}

kept() {
	local own purpose
	for own in "$volumes"/*.moved-*; do
		if [ -s "$own/$PURPOSE" ] && [ ! -e "$own/$WAITS" ]; then
			read -r purpose <"$own/$PURPOSE"
			echo "${own##*/} $purpose"
		fi
	done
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
		containers=$(docker ps -q --filter "volume=$volume") || die "Docker does not answer"
		# Docker fails for one that has ended already.
		echo "$containers" | xargs -r docker kill >/dev/null 2>&1 || true
	done
	make_room
}

main() {
	volumes=$(volumes_folder)
	case $1 in
	free)
		shift
		free_disk "$@"
		;;
	kept) "$@" ;;
	drop)
		end_duplicate "$2"
		exclusively "$@"
		;;
	*) exclusively "$@" ;;
	esac
}

main "$@"
