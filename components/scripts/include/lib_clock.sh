# For lib.sh: checks and sets the clock.
# shellcheck shell=sh

# clock_is_off EPOCH: whether the clock is too wrong. Sets $clock_error to the seconds by which it is ahead.
clock_is_off() {
	clock_error=$(($(date -u +%s) - $1))
	[ "${clock_error#-}" -gt "$CLOCK_TOLERANCE_SECONDS" ]
}

# set_clock EPOCH. Swarm refuses certificates if clocks differ by an hour. Some phones do not allow to set
# the clock, and BusyBox's date does not report that, so we look at the clock again.
set_clock() {
	clock_is_off "$1" || return 0
	date -u -s "@$1" >/dev/null 2>&1 || true
	if clock_is_off "$1"; then
		die "the clock is wrong by $clock_error s and cannot be set, so the swarm would refuse this phone"
	fi
}
