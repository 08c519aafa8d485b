# As root. Records which phone is the home of a volume, and helps to change the home.
#   volume_home.sh claim VOLUME GENERATION
#   volume_home.sh origin VOLUME     prints its origin, if it has one
#   volume_home.sh set_origin VOLUME ORIGIN
#   volume_home.sh checksum VOLUME   prints one checksum of the volume's files
#   volume_home.sh retire VOLUME STACK
#                                    sets a volume that no running container uses aside, and prints its new name
#   volume_home.sh revive NAME VOLUME STACK
#                                    makes the set-aside copy NAME the volume. It retires the volume's files first
#   volume_home.sh seal VOLUME STACK keeps Docker from starting a task with a volume that the phone does not have
#   volume_home.sh delete VOLUME     deletes a volume that no running container uses
#   volume_home.sh await             stores NOTES, with a line VOLUME GENERATION PHONE... for each volume on an absent phone
# shellcheck shell=sh
. include/volumes.sh
. include/duplicate.sh
. include/mirrors.sh

is_empty() {
	local entries
	[ -d "$1" ] || return 1
	entries=$(ls -A "$1") || return 1
	[ -z "$entries" ]
}

claim() {
	local folder file
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	if is_sealed "$folder" && rm "$folder"; then
		mkdir "$folder"
	fi
	file=${folder%/*}/$GENERATION
	echo "$2" >"$file.new"
	# The rename of a revived copy must reach the disk before its generation does.
	flush "$file.new"
	mv "$file.new" "$file"
	rm -f "${folder%/*}/$WAITS"
	sync "${folder%/*}" 2>/dev/null || sync
}

origin() {
	local folder
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	if [ -e "${folder%/*}/$ORIGIN" ]; then
		cat "${folder%/*}/$ORIGIN"
	fi
}

set_origin() {
	local folder
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	if put_file "${folder%/*}/$ORIGIN" 644 "$2"; then
		sync "${folder%/*}/$ORIGIN" "${folder%/*}" 2>/dev/null || sync
	fi
}

# each TYPE COMMAND...: runs it for the entries of this type, in the same order on every phone
each() {
	local type="$1"
	shift
	find . -type "$type" -print0 | LC_ALL=C sort -z | xargs -0 -r "$@"
}

checksum() {
	local folder
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	cd "$folder" || exit
	{
		each d stat -c '%n %a %u:%g'
		each f stat -c '%n %a %u:%g %s'
		each l stat -c %n
		each l -n 1 readlink
		each f cat
		# The pipe hides a failure of these commands, so the caller looks for this word.
		echo complete >&3
	} | sha256sum
} 3>&1

# Docker removes no volume of a stopped task. Swarm may remove the same task just now.
# The task's anonymous volumes go with it, as they do when Swarm removes it.
remove_tasks() {
	local running stopped container
	running=$(docker ps -q --filter "volume=$1") || die "Docker has not listed its containers"
	[ -z "$running" ] || die "a container still uses $1"
	stopped=$(docker ps -aq --filter "volume=$1" --filter label=com.docker.swarm.task.id) ||
		die "Docker has not listed its containers"
	for container in $stopped; do
		docker rm -v "$container" >/dev/null 2>&1 || true
	done
}

# create VOLUME STACK: prints its folder
create() {
	docker volume create --label "com.docker.stack.namespace=$2" "$1" >/dev/null
	folder_of "$1"
}

retire() {
	local folder name kept
	if ! folder=$(folder_of "$1"); then
		confirm_missing "$1"
		return 0
	fi
	remove_tasks "$1"
	trap '' HUP PIPE
	rm -f "${folder%/*}/$GENERATION"
	if is_sealed "$folder"; then
		rm "$folder"
	fi
	if [ -d "$folder" ] && ! is_empty "$folder"; then
		name=$(name_for_old_data "${folder%/*/*}" "$1")
		kept=$(create "$name" "$2")
		carry_records "$folder" "${kept%/*}"
		rmdir "$kept"
		mv "$folder" "$kept"
		echo "$name"
	fi
	rm -f "${folder%/*}/$IMAGES" "${folder%/*}/$ORIGIN"
	mkdir -p "$folder"
	# The folder is empty now, so it does no harm if somebody's stopped container keeps the volume.
	docker volume rm "$1" >/dev/null 2>&1 || true
}

revive() {
	local kept folder
	kept=$(folder_of "$1") || die "the volume $1 is not here"
	remove_tasks "$1"
	volumes=${kept%/*/*}
	rm -f "${kept%/*}/$COPIED_STATE"
	# A service's writes would change each copy that shares a file with this one.
	if [ -n "$(sharers "$1")" ]; then
		duplicate "$kept" "${kept%/*}"
		mv "$kept" "${kept%/*}/$PART.shared"
		finish_swap "$kept"
	fi
	# A seal stays until the files are there, because Swarm may start a task at any moment.
	if ! is_sealed "$(folder_of "$2")"; then
		retire "$2" "$3"
	fi
	folder=$(create "$2" "$3")
	trap '' HUP PIPE
	carry_records "$kept" "${folder%/*}"
	mark_restored "$kept" "${folder%/*}" rollback
	if is_sealed "$folder"; then
		rm -f "${folder%/*}/$GENERATION" "${folder%/*}/$WAITS" "$folder"
	else
		rmdir "$folder"
	fi
	mv "$kept" "$folder"
	mkdir "$kept"
	docker volume rm "$1" >/dev/null 2>&1 || true
}

seal() {
	local folder
	folder=$(create "$1" "$2")
	if is_empty "$folder"; then
		rmdir "$folder"
		ln -s "sealed by cloudlet" "$folder"
	fi
}

delete() {
	if ! folder_of "$1" >/dev/null; then
		confirm_missing "$1"
		return 0
	fi
	remove_tasks "$1"
	docker volume rm "$1" >/dev/null
}

await() {
	local folder
	folder=$(docker_root '')/cloudlet-image-records
	if [ -z "${NOTES-}" ]; then
		rm -f "$folder/awaited"
		return
	fi
	make_room
	mkdir -p "$folder"
	printf '%s\n' "$NOTES" >"$folder/awaited.new" || die "cannot write into $folder; check that the disk is not full"
	sync "$folder/awaited.new"
	mv "$folder/awaited.new" "$folder/awaited"
	sync "$folder"
}

main() { "$@"; }

main "$@"
