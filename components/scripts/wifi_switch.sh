# wifi_switch.sh RUN DEVICE SSID CANDIDATE BEFORE [NETWORK-TO-FORGET...], as root, started by wifi.sh.
# Connects DEVICE with the profile CANDIDATE. If that fails, or if nobody confirms that the phone can be
# reached there, it goes back to the profile BEFORE. RUN/state has the result.
# shellcheck shell=sh

JOIN_SECONDS=45
ROUTE_SECONDS=20
CONFIRM_SECONDS=60
# With a password that is really wrong, each further try keeps the phone off its old network for longer.
JOIN_TRIES=2
ROLL_BACK_TRIES=3

set_state() {
	printf '%s\n' "$*" >"$run/state.new"
	mv "$run/state.new" "$run/state"
}

# Sets $uptime to the seconds since boot: somebody may set the clock during the switch.
read_uptime() {
	read -r uptime _ </proc/uptime
	uptime=${uptime%%.*}
}

# within SECONDS COMMAND...: retries COMMAND, and fails if it has not succeeded in this time
within() {
	local uptime end
	read_uptime
	end=$((uptime + $1))
	shift
	until "$@"; do
		read_uptime
		[ "$uptime" -lt "$end" ] || return 1
		sleep 0.05 2>/dev/null || sleep 1
	done
}

has_route() { [ -n "$(ip -4 route show default dev "$device" 2>/dev/null)" ]; }

is_confirmed() { [ -e "$run/confirmed" ]; }

is_in_range() { nmcli -e no -t -f SSID device wifi list ifname "$device" 2>/dev/null | grep -qxF "$ssid"; }

# failure_reason MESSAGE-OF-NMCLI STATE-OF-THE-DEVICE: why the phone could not join, and what to do
failure_reason() {
	case "$1 $2" in
	*ecrets\ were\ required*)
		echo "could not join wifi '$ssid': it refuses the password; check cloudlet:wifiPassword."
		;;
	*network\ could\ not\ be\ found* | *"No network with SSID"*)
		echo "could not join wifi '$ssid': there is no such network here; check cloudlet:wifi.ssid."
		;;
	*IP\ configuration\ could\ not\ be\ reserved* | *"(getting IP configuration)"*)
		echo "joined wifi '$ssid' but got no address; check that its router runs DHCP."
		;;
	*)
		if is_in_range; then
			echo "could not join wifi '$ssid' (${1##*Error: }); check cloudlet:wifiPassword."
		else
			echo "could not join wifi '$ssid': there is no such network here; check cloudlet:wifi.ssid."
		fi
		;;
	esac
}

# activate PROFILE TRIES: sets $output to nmcli's last message.
# After a broken handshake, NetworkManager takes the password for wrong, and never retries by itself.
activate() {
	for _ in $(seq "$2"); do
		if output=$(nmcli --wait "$JOIN_SECONDS" connection up "$1" 2>&1); then
			return 0
		fi
		contains "$output" 'ecrets were required' || return 1
	done
	return 1
}

# The old profile was not changed, so it is enough to delete the candidate.
roll_back() {
	local now
	if [ -n "$before" ]; then
		activate "$before" "$ROLL_BACK_TRIES" || true
	fi
	nmcli connection delete "$candidate" >/dev/null 2>&1 || true
	now=$(wifi_device) || now=''
	if [ -n "${now#* }" ]; then
		now=$(nmcli -e no -g 802-11-wireless.ssid connection show "${now#* }")
		set_state "failed $1 The phone is on wifi '$now'"
	else
		set_state "failed $1 The phone is on no wifi"
	fi
	exit 1
}

main() {
	# The functions above read these five.
	local run="$1"
	local device="$2"
	local ssid="$3"
	local candidate="$4"
	local before="$5"
	local output joined
	shift 5
	# First let wifi.sh send its answer.
	sleep 0.3 2>/dev/null || sleep 1
	# If nmcli stops waiting while NetworkManager still asks for an address, the password was right.
	if ! activate "$candidate" "$JOIN_TRIES"; then
		roll_back "$(failure_reason "$output" "$(nmcli -e no -g GENERAL.STATE device show "$device" 2>/dev/null)")"
	fi
	if ! within "$ROUTE_SECONDS" has_route; then
		roll_back "joined wifi '$ssid' but got no gateway within\
 $ROUTE_SECONDS s; check the router's DHCP, or write a gateway under cloudlet:wifi.static."
	fi
	read -r joined _ </proc/uptime
	set_state "joined $joined"
	if ! within "$CONFIRM_SECONDS" is_confirmed; then
		roll_back "joined wifi '$ssid', but cloudlet could not reach\
 it there within $CONFIRM_SECONDS s; check that your computer is on that network, and the phone's address."
	fi
	# In this order, a power cut always leaves a profile with which the phone joins by itself.
	nmcli connection modify "$candidate" connection.id "$ssid" connection.autoconnect yes
	wifi_forget "$candidate" "$ssid" "$@" || true
	set_state 'done'
}

main "$@"
