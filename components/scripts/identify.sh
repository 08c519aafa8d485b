# identify.sh PHONE SECONDS, as root: writes the name on the phone's console, where it stays. For SECONDS,
# it also lights the screen, blinks and vibrates. Prints what the phone has: screen, light, motor.
# shellcheck shell=sh

CONSOLE=/dev/tty1
BANNER_LINES=8

# put VALUE FILE: a driver may refuse any value
put() { { printf '%s\n' "$1" >"$2"; } 2>/dev/null; }

# banner PHONE. The console's letters are tiny on a phone, so a green block draws the eye.
banner() {
	# This sequence wakes the console.
	printf '\033[13]\r\n'
	for _ in $(seq "$BANNER_LINES"); do
		printf '\033[30;42m\033[K   %s   %s   %s\033[0m\r\n' "$1" "$1" "$1"
	done
}

show_name() {
	[ -w "$CONSOLE" ] || return 0
	put 0 /sys/class/graphics/fb0/blank || true
	if put "$(banner "$1")" "$CONSOLE"; then
		echo screen
	fi
}

# Prints a line for each light: its folder, its brightness and its trigger. Other entries of
# /sys/class/leds, such as mmc0::, are no lights that a person sees.
find_lights() {
	local light
	for light in /sys/class/backlight/* /sys/class/leds/*; do
		case $light in
		*backlight* | *flash* | *torch* | *status* | *indicator* | *red* | *green* | *blue* | *white*) ;;
		*) continue ;;
		esac
		[ -w "$light/brightness" ] || continue
		echo "$light $(cat "$light/brightness") $(sed -n 's/.*\[\(.*\)\].*/\1/p' "$light/trigger" 2>/dev/null)"
	done
}

# switch_lights on|off|back. The screen's light stays on, so that people can read the name.
switch_lights() {
	local light before trigger
	printf '%s\n' "$lights" | while read -r light before trigger; do
		case $1:$light in
		*:) ;;
		back:*)
			put "$before" "$light/brightness" || true
			# Brightness 0 removes a light's trigger.
			if [ -n "$trigger" ] && [ "$trigger" != none ]; then
				put "$trigger" "$light/trigger" || true
			fi
			;;
		on:* | *backlight*) put "$(cat "$light/max_brightness")" "$light/brightness" || true ;;
		*) put 0 "$light/brightness" || true ;;
		esac
	done
}

main() {
	local left="$2"
	local state
	show_name "$1"
	[ "$left" -gt 0 ] || return 0
	# Global, for the trap.
	lights=$(find_lights)
	trap 'switch_lights back' EXIT
	trap 'exit 1' HUP INT TERM PIPE
	if [ -n "$lights" ]; then
		echo light
	fi
	if have beebzzr && bounded 5 beebzzr -b 3 -d 250 >/dev/null 2>&1; then
		echo motor
	fi
	while [ -n "$lights" ] && [ "$left" -gt 0 ]; do
		for state in on off; do
			switch_lights "$state"
			sleep 0.5 2>/dev/null || sleep 1
		done
		left=$((left - 1))
	done
}

main "$@"
