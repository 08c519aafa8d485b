# As root. Lists the TCP and UDP sockets on which tasks listen, and changes nothing. It needs no program in their images.
# Each argument is PID,CONTAINER. For each container that still runs, it prints a line `CONTAINER AGE SOCKET...`.
# AGE is in hundredths of a second. A SOCKET is ADDRESS:PORT, in the hexadecimal form of /proc/net/tcp, and ends in
# /udp for that protocol.
# shellcheck shell=sh

# The task may have ended, and a different process may have its number now.
runs() { grep -qsF "$2" "/proc/$1/cgroup"; }

# age PID. The process's name may contain spaces, so the fields are counted from its end.
age() {
	local uptime
	read -r uptime _ </proc/uptime
	awk -v uptime="$uptime" '{ sub(/.*\) /, ""); printf "%.0f\n", uptime * 100 - $20 }' "/proc/$1/stat"
}

# listeners PID: prints `SOCKET INODE` for the process's network. A kernel without IPv6 lacks two of the files.
# The state 0A is a listening TCP socket, and 07 a UDP socket without a fixed peer.
listeners() {
	cat "/proc/$1/net/tcp" "/proc/$1/net/tcp6" 2>/dev/null | awk '$4 == "0A" { print $2, $10 }'
	cat "/proc/$1/net/udp" "/proc/$1/net/udp6" 2>/dev/null | awk '$4 == "07" { print $2 "/udp", $10 }'
}

# open_files CONTAINER
open_files() {
	local file
	grep -lsF "$1" /proc/[0-9]*/cgroup | while read -r file; do
		ls -l "${file%/cgroup}/fd" 2>/dev/null || true
	done
}

# owned_by CONTAINER: filters the lines of `listeners`.
owned_by() {
	local files socket inode
	files=$(open_files "$1")
	while read -r socket inode; do
		case $files in
		*"socket:[$inode]"*) echo "$socket $inode" ;;
		esac
	done
}

# own_listeners PID CONTAINER. In the phone's own network, a different program may have the task's port.
own_listeners() {
	if [ "$(readlink "/proc/$1/ns/net")" = "$(readlink /proc/self/ns/net)" ]; then
		listeners "$1" | owned_by "$2"
	else
		listeners "$1"
	fi
}

main() {
	local task process container hundredths sockets
	for task; do
		process=${task%,*}
		container=${task#*,}
		hundredths=$(age "$process" 2>/dev/null) || continue
		sockets=$(own_listeners "$process" "$container" | awk '{ printf " %s", $1 }')
		if runs "$process" "$container"; then
			echo "$container $hundredths$sockets"
		fi
	done
}

main "$@"
