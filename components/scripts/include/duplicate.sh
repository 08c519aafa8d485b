# Copies the files of a volume that no container uses. Needs include/volumes.sh, include/attributes.sh, and $volumes
# from volumes_folder.
# shellcheck shell=sh

volumes_folder() {
	local root
	# A stopped Docker must not hide the copies.
	root=$(docker info --format '{{.DockerRootDir}}' 2>/dev/null) || root=''
	echo "$(docker_root "$root")/volumes"
}

# If the command on the computer is killed, its cp goes on here. The lock makes the next command wait for that cp.
exclusively() {
	flock 9
	make_room
	"$@"
} 9>/run/cloudlet-update

refuse_used() {
	local containers container
	containers=$(docker ps --format '{{.Names}}' --filter "volume=$1") || die "Docker does not answer"
	for container in $containers; do
		# Docker goes on listing a container that has ended on a full disk.
		if [ "$(docker inspect --format '{{.State.Running}}' "$container")" != false ]; then
			die "$1 is still in use by $container; stop that first"
		fi
	done
}

# idle_folder VOLUME: prints its folder
idle_folder() {
	local found
	found=$(folder_of "$1") || die "the volume $1 is not here"
	finish_swap "$found"
	[ -d "$found" ] || die "this phone does not serve $1 just now"
	refuse_used "$1"
	echo "$found"
}

# create_incomplete VOLUME STACK: the mark comes first, so that the empty volume never exists without it
create_incomplete() {
	mkdir -p "${volumes:?}/$1"
	touch "$volumes/$1/$WAITS"
	mkdir -p "$volumes/$1/_data"
	docker volume create --label "com.docker.stack.namespace=$2" "$1" >/dev/null
}

# duplicate FOLDER BESIDE HOW: BESIDE/$NEW is complete, or it does not exist
duplicate() {
	local unfinished="$2/$PART.update"
	local options=-a
	local errors list
	rm -rf "$unfinished" "${2:?}/$NEW"
	if [ "$3" = link ] && [ "$(stat -c %d "$1")" = "$(stat -c %d "$2")" ]; then
		options=-al
	fi
	if ! errors=$(cp "$options" "$1" "$unfinished" 2>&1); then
		rm -rf "$unfinished"
		die "the files cannot be copied; check that the disk or store is not full ($(echo "$errors" | head -n 1))"
	fi
	if ! list=$(list_attributes "$1") || ! errors=$(set_attributes "$unfinished" "$list"); then
		rm -rf "$unfinished"
		die "the files' extended attributes cannot be copied${errors:+: $errors}"
	fi
	copy_images "$1" "$2/$NEW_IMAGES"
	touch "$2/$NEW_IMAGES"
	sync
	mv "$unfinished" "$2/$NEW"
}

# complete_copy VOLUME: gives a volume of create_incomplete the files that duplicate has put beside it
complete_copy() {
	rm -rf "${volumes:?}/$1/_data"
	finish_swap "$volumes/$1/_data"
}

# end_duplicate VOLUME: kills the cp that writes beside this volume, which may take an hour on slow flash
end_duplicate() {
	local unfinished="$volumes/$1/$PART.update"
	local process
	[ -d "$unfinished" ] || return 0
	for process in /proc/[0-9]*; do
		if tr '\000' '\n' <"$process/cmdline" | grep -qxF "$unfinished"; then
			kill -9 "${process##*/}" || true
		fi
	done 2>/dev/null
}
