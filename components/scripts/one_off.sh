# The phones' part of `run`.
#   busybox_files                  prints the path of BusyBox, and then those of its libraries
#   remove_after SERVICE SECONDS   on a manager: prints a line, and removes the service when standard input ends, or
#                                  has had no line for so long. A laptop that loses its network closes no connection
# shellcheck shell=sh

REMOVAL_SECONDS=600

# Not every phone has ldd.
busybox_files() {
	local files
	files=$(busybox cat /proc/self/maps | awk '$2 ~ /x/ && $6 ~ /^\// && !seen[$6]++ { print $6 }')
	printf '%s\n' "$files" | grep '/busybox[^/]*$' || die "BusyBox cannot be found; install the package busybox"
	printf '%s\n' "$files" | grep -v '/busybox[^/]*$' || true
}

remove() {
	local found
	found=$(docker service ls -q --filter "name=$1") || return
	[ -z "$found" ] || docker service rm "$1"
}

remove_after() {
	# systemd may send these when the connection ends.
	trap : HUP TERM
	echo waiting
	exec >/dev/null 2>&1
	set +e
	busybox sh -c "while read -r -t $2 line; do :; done"
	# The request that creates the service may still be under way.
	sleep 1
	wait_for "$REMOVAL_SECONDS" remove "$1"
	# The shell must not go on to read its input, which may never end.
	exit
}

main() { "$@"; }

main "$@"
