# As root. Records when `make backup` has last saved each volume of this phone, for `make status`.
#   mark TIME VOLUME...   records the Unix time
#   list VOLUME...        prints VOLUME TIME for each that has files here. TIME is 0 without a record
# shellcheck shell=sh

SAVED=$CLOUDLET_DIR/saved

mark() {
	local time="$1"
	local volume
	shift
	for volume; do
		put_file "$SAVED/$volume" 600 "$time" || true
	done
}

list() {
	local volumes volume
	volumes=$(docker_root '')/volumes
	for volume; do
		if [ -n "$(find "$volumes/$volume/_data/" -mindepth 1 -maxdepth 1 2>/dev/null | head -n 1)" ]; then
			echo "$volume $(cat "$SAVED/$volume" 2>/dev/null || echo 0)"
		fi
	done
}

main() { "$@"; }

main "$@"
