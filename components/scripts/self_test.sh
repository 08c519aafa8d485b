# self_test.sh TASK [ARGUMENT], as root: one trial of `cloudlet report --self-test`. It prints the result.
# shellcheck shell=sh

# Of the network, the image and the container.
NAME=cloudlet-self-test
REMOVE_SECONDS=20

# try_switch FILE VALUE BEFORE. The trap also lets the phone charge again if the connection breaks.
try_switch() {
	# Global, for the trap.
	switch=$1
	before=$3
	trap 'echo "$before" >"$switch"' EXIT
	trap 'exit 1' HUP INT TERM PIPE
	echo "$2" >"$switch"
	sleep 2
	echo "wrote $2 into $switch, read $(cat "$switch"); status: $(cat "${switch%/*}/status" 2>/dev/null)"
}

# Only the kernel's usual switches. limit_charging.sh tests a charger's own switch, with its safeguards.
charge() {
	local supply
	for supply in /sys/class/power_supply/*; do
		if [ -e "$supply/charge_control_end_threshold" ]; then
			try_switch "$supply/charge_control_end_threshold" 80 "$(cat "$supply/charge_control_end_threshold")"
			return
		elif grep -qs inhibit-charge "$supply/charge_behaviour"; then
			try_switch "$supply/charge_behaviour" inhibit-charge "$(sed 's/.*\[\(.*\)\].*/\1/' "$supply/charge_behaviour")"
			return
		fi
	done
	echo "the kernel has no usual switch"
}

temperature() { grep -s . /sys/class/power_supply/*/temp || echo "no battery reports one"; }

# The image is the phone's own BusyBox, so it needs no download and fits the processor.
container() {
	local busybox
	busybox=$(command -v busybox)
	# shellcheck disable=SC2046 # a list of libraries
	tar -chf - "$busybox" $(ldd "$busybox" 2>/dev/null | grep -o '/[^ ]*' | sort -u) 2>/dev/null |
		docker import - "$NAME" >/dev/null
	docker run --rm --name "$NAME" --network "$NAME" --entrypoint "$busybox" "$@" </dev/null
}

# Prints why the phone cannot join an encrypted network, or nothing.
encryption() {
	local missing
	if missing=$(missing_for_encryption) && [ -n "$missing" ]; then
		echo "the kernel lacks$missing"
	fi
}

# On a manager. Prints the container's address.
listen() {
	docker network create --driver overlay --attachable --opt encrypted "$NAME" >/dev/null
	container --detach --stop-signal KILL "$NAME" sleep 600 >/dev/null
	docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$NAME"
}

# reach ADDRESS
reach() { container "$NAME" ping -q -c 3 -w 10 "$1" | grep transmitted; }

# Docker refuses to remove the image until the container is gone.
remove_image() {
	docker rm --force "$NAME"
	docker image rm "$NAME"
	! docker image inspect "$NAME"
}

# clean [network]
clean() {
	wait_for "$REMOVE_SECONDS" remove_image || die "cannot remove the container and the image $NAME"
	# identify.sh leaves its text on the console.
	if [ -w /dev/tty1 ]; then
		printf '\033[H\033[2J' >/dev/tty1 || true
	fi
	if [ $# -gt 0 ] && docker network inspect "$NAME" >/dev/null 2>&1; then
		wait_for "$REMOVE_SECONDS" docker network rm "$NAME" ||
			die "cannot remove the network $NAME; run docker network rm $NAME"
	fi
	echo ok
}

main() { "$@"; }

main "$@"
