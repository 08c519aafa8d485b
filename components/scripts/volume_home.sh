# As root. Records which phone is the home of a volume, and helps to change the home.
#   volume_home.sh report FOLDER     prints free disk and memory in MB; then for each volume its name, its
#                                    generation, and whether it is empty
#   volume_home.sh claim VOLUME GENERATION [unpacked]
#                                    with `unpacked`, the generation counts only after `volume.sh swap`
#   volume_home.sh checksum VOLUME [unpacked]
#                                    prints one checksum of the volume's files, or of those of `volume.sh unpack`
#   volume_home.sh retire VOLUME NAME STACK
#                                    renames a volume that no running container uses
# shellcheck shell=sh
. include/volumes.sh

is_empty() { [ -d "$1" ] && entries=$(ls -A "$1") && [ -z "$entries" ]; }

report() {
	volumes=$(docker volume ls -q) || die "Docker does not answer"
	free_mb "$1"
	awk '/^MemAvailable:/ { printf "%d\n", $2 / 1024 }' /proc/meminfo
	[ -n "$volumes" ] || return 0
	# A task that ends meanwhile takes its anonymous volume along.
	# shellcheck disable=SC2086
	docker volume inspect --format '{{.Name}} {{.Mountpoint}}' $volumes 2>/dev/null | while read -r name folder; do
		number=$(cat "${folder%/*}/$GENERATION" 2>/dev/null || true)
		if is_empty "$folder"; then content=empty; else content=files; fi
		echo "$name ${number:-0} $content"
	done
}

claim() {
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	# The volume is sealed, and its store is lost (store.sh).
	if [ -L "$folder" ] && [ ! -e "$folder" ]; then rm "$folder" && mkdir "$folder"; fi
	file=${folder%/*}/$GENERATION
	echo "$2" >"$file.new"
	mv "$file.new" "$file"
	[ -n "${3-}" ] || rm -f "${folder%/*}/$WAITS"
}

# each TYPE COMMAND...: runs it for the entries of this type, in the same order on every phone
each() {
	type=$1
	shift
	find . -type "$type" -print0 | LC_ALL=C sort -z | xargs -0 -r "$@"
}

checksum() {
	folder=$(folder_of "$1") || die "the volume $1 is not here"
	[ -z "${2-}" ] || folder=${folder%/*}/$NEW
	cd "$folder" || exit
	# The files must outlive a power cut before their phone becomes the home.
	sync
	{
		each d stat -c '%n %a %u:%g'
		each f stat -c '%n %a %u:%g %s'
		each l stat -c %n
		each l -n 1 readlink
		each f cat
		echo complete >&3
	} | sha256sum
} 3>&1

retire() {
	folder=$(folder_of "$1") || return 0
	[ -z "$(docker ps -q --filter "volume=$1")" ] || die "a container still uses $1"
	# Docker removes no volume of a stopped task. Swarm may remove the same task just now.
	for container in $(docker ps -aq --filter "volume=$1" --filter label=com.docker.swarm.task.id); do
		docker rm "$container" >/dev/null 2>&1 || true
	done
	trap '' HUP PIPE
	rm -f "${folder%/*}/$GENERATION"
	if [ -d "$folder" ] && ! is_empty "$folder"; then
		docker volume create --label "com.docker.stack.namespace=$3" "$2" >/dev/null
		kept=$(folder_of "$2")
		rmdir "$kept"
		mv "$folder" "$kept"
		echo "$2"
	fi
	mkdir -p "$folder"
	# The folder is empty now, so it does no harm if somebody's stopped container keeps the volume.
	docker volume rm "$1" >/dev/null 2>&1 || true
}

main() { "$@"; }

main "$@"
