# The phones' part of `run` and `exec`.
#   busybox_files                  prints the path of BusyBox, and then those of its libraries
#   remove_after SERVICE SECONDS   on a manager: prints a line, and removes the service when standard input ends, or
#                                  has had no line for so long. A laptop that loses its network closes no connection
#   stop_after CONTAINER SECONDS GRACE
#                                  likewise stops the container, on its own phone, in case that manager is gone
#   offer                          prints a path from which this user can read $TEXT once, until standard input ends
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

# await_silence SECONDS
await_silence() {
	# systemd may send these when the connection ends.
	trap : HUP TERM
	echo waiting
	exec >/dev/null 2>&1
	set +e
	busybox sh -c "while read -r -t $1 line; do :; done"
}

remove_after() {
	await_silence "$2"
	# The request that creates the service may still be under way.
	sleep 1
	wait_for "$REMOVAL_SECONDS" remove "$1"
	# The shell must not go on to read its input, which may never end.
	exit
}

stop_after() {
	await_silence "$2"
	docker stop -t "$3" "$1"
	exit
}

# The text may have secrets, so it is in no file and no command line.
offer() {
	exec 3<&0
	# shellcheck disable=SC2016 # the inner shell expands it
	printf '%s' "$TEXT" | sh -c 'exec 4<&0; echo "/proc/$$/fd/4"; exec cat <&3 >/dev/null'
}

main() { "$@"; }

main "$@"
