# For programs that look at the battery every minute: reads the kernel's files without starting a process.
# shellcheck shell=sh

# read_value FILE: sets $value to the file's line, or to nothing if the file cannot be read
read_value() {
	value=''
	read -r value 2>/dev/null <"$1" || [ -n "$value" ]
}

# has_value FILE VALUE
has_value() {
	local value
	read_value "$1" && [ "$value" = "$2" ]
}

# read_battery FILE: sets $value to that figure of the phone's battery, or fails. Some phones list a second battery
# without figures, and a mouse lists its own.
read_battery() {
	local battery
	for battery in /sys/class/power_supply/*; do
		if has_value "$battery/type" Battery && read_value "$battery/$1" && ! has_value "$battery/scope" Device; then
			return 0
		fi
	done
	value=''
	return 1
}
