# Copies the files of a volume on its phone. Needs include/volumes.sh, and $volumes from volumes_folder.
#
# The copies that updates keep share their equal files by hard links, because nothing writes to them. A volume shares
# no file with any copy while a service runs.
# shellcheck shell=sh
. include/changes.sh

# Beside a copy's files: the state that the volume had when it was equal to them. Without it, no later copy builds on them.
# shellcheck disable=SC2034 # for volume_update.sh and volume_home.sh
COPIED_STATE=cloudlet.state
# Beside the files of an update's copy: why it was made, and its stack.
# shellcheck disable=SC2034 # for volume_update.sh and update_elsewhere.sh
PURPOSE=cloudlet.purpose

volumes_folder() {
	local root
	# A stopped Docker must not hide the copies.
	root=$(docker info --format '{{.DockerRootDir}}' 2>/dev/null) || root=''
	echo "$(docker_root "$root")/volumes"
}

# If the command on the computer is killed, its copy goes on here. The lock makes the next command wait for that copy.
exclusively() {
	flock 9
	make_room
	"$@"
} 9>/run/cloudlet-update

# with_copy NAME COMMAND...: a first pass may take an hour, so it makes only the commands for its own copy wait
with_copy() {
	local lock="/run/cloudlet-update.$1"
	shift
	{
		flock 8
		"$@"
	} 8>"$lock"
}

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

can_link() { [ "$(stat -c %d "$1/")" = "$(stat -c %d "$2/")" ]; }

# link_folder SOURCE TARGET: as copy_folder, with hard links. Only tar gives folders all their metadata.
link_folder() {
	cp -dRl "$1/." "$2" || return
	(cd "$1" && find . -type d -print0) | copy_names "$1" "$2"
}

# catch_up SOURCE COPY MARKED: makes a copy equal to the state of SOURCE. If the copy is not what its state says, it
# gets all files.
catch_up() {
	if ! remove_outdated "$2" "$3" exact; then
		sed -i 's/^=/+/' "$3" || return
		remove_outdated "$2" "$3" || return
	fi
	forget_inheritance "$2" "$3"
	marked_names "$3" | copy_names "$1" "$2"
}

# begin_duplicate BESIDE: sets $unfinished to an empty folder. The copy is made in `files` there.
begin_duplicate() {
	need_gnu_tar
	unfinished=$1/$PART.update
	rm -rf "$unfinished" "${1:?}/$NEW"
	mkdir -m 700 "$unfinished"
}

# or_give_up COMMAND...: a copy that fails frees its disk
or_give_up() {
	local errors
	errors=$("$@" 2>&1) && return
	rm -rf "$unfinished"
	die "the files cannot be copied; check that the disk or store is not full ($(echo "$errors" | head -n 1))"
}

# end_duplicate FOLDER BESIDE: after this, BESIDE/$NEW is a complete copy of FOLDER
end_duplicate() {
	copy_images "$1" "$2/$NEW_IMAGES"
	touch "$2/$NEW_IMAGES"
	flush "$unfinished"
	mv "$unfinished/files" "$2/$NEW"
	rm -rf "$unfinished"
}

# duplicate FOLDER BESIDE [link]: BESIDE/$NEW is complete, or it does not exist
duplicate() {
	begin_duplicate "$2"
	if [ -n "${3-}" ] && can_link "$1" "$2"; then
		or_give_up link_folder "$1" "$unfinished/files"
	else
		or_give_up copy_folder "$1" "$unfinished/files"
	fi
	end_duplicate "$1" "$2"
}

# complete_copy VOLUME: gives a volume of create_incomplete the files that duplicate has put beside it
complete_copy() {
	rm -rf "${volumes:?}/$1/_data"
	finish_swap "$volumes/$1/_data"
}

# kill_duplicate VOLUME: kills the programs that write beside this volume, which may take an hour on slow flash
kill_duplicate() {
	local unfinished="$volumes/$1/$PART.update"
	local process
	[ -d "$unfinished" ] || return 0
	for process in /proc/[0-9]*; do
		if tr '\000' '\n' <"$process/cmdline" | grep -qxF "$unfinished/files"; then
			kill -9 "${process##*/}" || true
		fi
	done 2>/dev/null
}

linked_inodes() { find "$1/" ! -type d -links +1 -exec stat -c %i {} +; }

# sharers NAME: prints the volume's other copies that share a file with this one
sharers() {
	local own
	for own in "$volumes/${1%%.moved-*}".moved-*; do
		if [ "$own" = "$volumes/$1" ] || [ ! -d "$own/_data" ]; then
			continue
		fi
		{
			linked_inodes "$own/_data" | sort -u
			linked_inodes "$volumes/$1/_data" | sort -u
		} | sort | uniq -d | sed -n "1s/.*/${own##*/}/p"
	done
}
