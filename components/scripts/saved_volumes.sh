# As root. Records when `make backup` has last saved each volume of this phone, for `make status`.
#   mark TIME VOLUME...   records the Unix time
#   list VOLUME...        prints VOLUME TIME for each that has files here. TIME is 0 without a record
# shellcheck shell=sh

VOLUMES=$(docker_root '')/volumes
# Beside the volume's files, because `down` removes cloudlet's own folder, and the data stays.
SAVED=cloudlet.saved

mark() {
	local time="$1"
	local volume
	shift
	for volume; do
		put_file "$VOLUMES/$volume/$SAVED" 600 "$time" || true
	done
}

list() {
	local volume
	for volume; do
		if [ -n "$(find "$VOLUMES/$volume/_data/" -mindepth 1 -maxdepth 1 2>/dev/null | head -n 1)" ]; then
			echo "$volume $(cat "$VOLUMES/$volume/$SAVED" 2>/dev/null || echo 0)"
		fi
	done
}

main() { "$@"; }

main "$@"
