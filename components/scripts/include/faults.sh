# For a refresh: each function prints one line if something that cloudlet installed is not in order, or nothing.
# It needs include/services.sh.
# shellcheck shell=sh

# command_fault COMMAND
command_fault() {
	if ! have "$1"; then
		echo "$1 is not installed"
	fi
}

# file_fault FILE [TEXT]: without TEXT, any text will do
file_fault() {
	if [ $# -gt 1 ] && [ "$(cat "$1" 2>/dev/null)" = "$(printf '%s' "$2")" ]; then
		return
	elif [ ! -s "$1" ]; then
		echo "$1 is missing"
	elif [ $# -gt 1 ]; then
		echo "somebody changed $1"
	fi
}

# boot_fault SERVICE
boot_fault() {
	if ! service_is_enabled "$1"; then
		echo "the service $1 does not start at boot"
	fi
}

# service_fault NAME: for the service cloudlet-NAME. systemd still runs a service whose file is gone.
service_fault() {
	if [ ! -s "$SERVICES/cloudlet-$1" ] && [ ! -s "$UNITS/cloudlet-$1.service" ]; then
		echo "the service cloudlet-$1 is missing"
	elif ! service_do status "cloudlet-$1"; then
		echo "the service cloudlet-$1 does not run"
	else
		boot_fault "cloudlet-$1"
	fi
}

# firewall_fault FILE: the rules that the next boot loads
firewall_fault() {
	if firewall_drops; then
		file_fault "$1"
	fi
}
