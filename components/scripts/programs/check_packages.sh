#!/bin/sh
# Made by cloudlet. `cloudlet:engine: {checkUpdates: false}` in the lab's file removes it.
#
# Asks the phone's package servers for updates once a day, and writes the result into /var/lib/cloudlet/packages.
# It installs nothing.
set +e
. include/packages.sh

# The first look comes after this time, too: the clock and the wifi have then settled, and `up` has its packages.
LOOK_SECONDS=3600
CHECK_SECONDS=86400
RETRY_SECONDS=21600

is_due() {
	local tried age pause
	tried=$(recorded tried)
	age=$(($(date +%s) - ${tried:-0}))
	pause=$CHECK_SECONDS
	if [ -n "$(recorded error)" ]; then
		pause=$RETRY_SECONDS
	fi
	[ -z "$tried" ] || [ "$age" -lt 0 ] || [ "$age" -ge "$pause" ]
}

main() {
	trap 'kill $!; exit 0' TERM INT HUP
	# A new release comes with a reboot.
	record release "$(release_facts)"
	while :; do
		sleep "$LOOK_SECONDS" &
		wait $!
		if is_due; then
			check_packages >/dev/null 2>&1 &
			wait $!
		fi
	done
}

main "$@"
