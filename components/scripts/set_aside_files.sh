# As root. The files that a mirror has replaced or removed. `up` keeps them in a folder beside the volume, where no
# container sees them; fill_volume.sh can only write an archive into the volume.
#   set_aside_files.sh list                 prints volume, name, bytes and time of each folder and archive
#   set_aside_files.sh delete VOLUME NAME   deletes one
#   set_aside_files.sh pack FILES NAME      prints a folder as a tar
#   set_aside_files.sh keep FILES NAME      links NAMES, which are in base64 with a NUL after each, into a new folder
#   set_aside_files.sh expire FILES TIME KB
#                                           deletes the folders from before TIME, and then the oldest until KB and
#                                           the reserve are free. Prints `stays NAME` or `deleted NAME` for each
# FILES is the path of the volume's own folder.
# shellcheck shell=sh
. include/volumes.sh

# A name is bytes, and need not be UTF-8.
export LC_ALL=C
SET_ASIDE=.cloudlet-set-aside
# The reserve is a tenth of the disk, up to this size.
MAX_RESERVE_KB=1048576

# enter VOLUME: a container may put a link in the place of the folder, so this asks the kernel where it has arrived
enter() {
	local top
	cd -P "$volumes/$1/_data" 2>/dev/null || return 1
	top=$PWD
	cd -P "$SET_ASIDE" 2>/dev/null && [ "$PWD" = "$top/$SET_ASIDE" ]
}

list() {
	local own file kilobytes
	for own in "$volumes"/*; do
		for file in "$own/$REPLACED"/[0-9]*; do
			[ -d "$file" ] || continue
			kilobytes=$(du -sk "$file" | cut -f 1)
			stat -c "${own##*/} ${file##*/} $((kilobytes * 1024)) %Y" "$file" | unwrap_times 4
		done
		enter "${own##*/}" || continue
		for file in [0-9]*.tar.gz; do
			case $file in
			*[!0-9a-z.-]*) continue ;;
			esac
			if [ -f "$file" ] && [ ! -L "$file" ]; then
				stat -c "${own##*/} %n %s %Y" "$file" | unwrap_times 4
			fi
		done
	done
}

delete() {
	if [ -d "$volumes/$1/$REPLACED/$2" ]; then
		rm -rf "${volumes:?}/$1/$REPLACED/$2"
		return
	fi
	enter "$1" || die "$1 has no set-aside files on this phone"
	rm -f "./$2"
}

pack() { tar -C "${1%/*}/$REPLACED/$2" -cf - .; }

# A mirror never writes into an existing file, so a hard link keeps the old content, and needs no room.
keep() {
	local folder="${1%/*}/$REPLACED/$2"
	cd -P "$1" || die "this phone does not serve the volume any more"
	mkdir -p "$folder"
	chmod 700 "${folder%/*}"
	# shellcheck disable=SC2016 # the inner shell expands it
	printf '%s' "$NAMES" | base64 -d | xargs -0 -r sh -c '
		top=$PWD folder=$1
		shift
		for name; do
			path=$top/$name kept=$folder/$name
			cd -P "${path%/*}" || exit 255
			[ "$PWD" = "${path%/*}" ] || exit 255
			[ -d "${kept%/*}" ] || mkdir -p "${kept%/*}" || exit 255
			ln "./${path##*/}" "$kept" || exit 255
		done' sh "$folder" || die "a file cannot be set aside, so none was changed; check that the disk is not full"
	flush "$folder"
}

# has_room FOLDER KB
has_room() {
	stat -f -c '%a %b %S' "$1" | awk -v needed="$2" -v most="$MAX_RESERVE_KB" '{
		reserve = $2 * $3 / 10240
		exit $1 * $3 / 1024 < needed + (reserve < most ? reserve : most)
	}'
}

expire() {
	local folder name
	for folder in "${1%/*}/$REPLACED"/[0-9]*; do
		[ -d "$folder" ] || continue
		name=${folder##*/}
		if [ "${name%-*}" -ge "${2%-*}" ] && has_room "$folder" "$3"; then
			echo "stays $name"
		else
			rm -rf "$folder"
			# btrfs counts the room only after a commit.
			flush "${folder%/*}"
			echo "deleted $name"
		fi
	done
}

main() {
	case $1 in
	list | delete) volumes=$(docker_root '')/volumes ;;
	esac
	"$@"
}

main "$@"
