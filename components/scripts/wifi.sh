# wifi.sh join SSID STATIC [NETWORK-TO-FORGET...], wifi.sh watch, wifi.sh result, wifi.sh confirm; as root.
# STATIC is empty, or an address with its prefix, a gateway and name servers: `A/P G D,D`.
# For join, WIFI_PASSWORD and SWITCH (wifi_switch.sh) come in lines before this text.
#
# join prints `already on wifi SSID` if the phone is on it with the right settings. Otherwise it prints
# `switching to wifi SSID at TIME`, and starts a job that switches the phone with a new profile. The job runs
# by itself, because the switch may cut this connection.
# result waits some seconds while the phone is between two networks, and prints the job's state: switching,
# `joined SECONDS-AGO`, done or `failed REASON`. It prints `none` if no result counts: the phone was rebooted
# meanwhile, or another switch was ordered.
# watch does the same for a job that still runs, and prints `none` for a job that has ended.
# confirm reports to the job that cloudlet reached the phone on the new network, waits some seconds for the
# job to end, and prints its state.
# shellcheck shell=sh

PRIORITY=100
RUN=/run/cloudlet-wifi
DEVICE_SECONDS=10
# How long result and confirm wait for the job's next state. phones/wifi.py must wait longer for their answer.
STATE_SECONDS=2
# What cloudlet reads of a profile, in this order. NetworkManager leaves out the lines of an open network
# that are about its password.
PROFILE=connection.stable-id
PROFILE=$PROFILE,connection.autoconnect,connection.autoconnect-priority,connection.autoconnect-retries
PROFILE=$PROFILE,802-11-wireless.ssid,802-11-wireless-security.psk,802-11-wireless-security.key-mgmt
PROFILE=$PROFILE,802-11-wireless.powersave,802-11-wireless.cloned-mac-address
PROFILE=$PROFILE,ipv4.method,ipv4.addresses,ipv4.gateway,ipv4.dns

# read_settings <LINES, in the order of PROFILE
read_settings() {
	read -r stable_id || return
	read -r automatic || return
	read -r priority || return
	read -r retries || return
	IFS= read -r network || return
	IFS= read -r password || return
	link=$(normalize_settings)
}

# read_profile UUID: sets a global variable for each setting; $link has those from key-mgmt on, a line each
read_profile() {
	stable_id=''
	automatic=''
	priority=''
	retries=''
	network=''
	password=''
	link=''
	[ -n "$1" ] || return 0
	read_settings <<END || true
$(nmcli -e no -s -g "$PROFILE" connection show "$1" 2>/dev/null)
END
}

# Makes settings comparable: some versions of nmcli add an explanation after a number. With any fixed
# hardware address, the phone keeps its DHCP lease.
normalize_settings() {
	awk 'NR == 2 { $0 = /^(2|disable)/ ? "off" : "on" }
		NR == 3 { $0 = /^(stable|([0-9A-Fa-f][0-9A-Fa-f]:)+[0-9A-Fa-f][0-9A-Fa-f])$/ ? "fixed" : "free" }
		NR == 4 { automatic = $0 == "auto" }
		NR > 4 { gsub(" ", "") }
		NR > 4 && automatic { $0 = "" }
		{ print }'
}

# Whether the profile that was read leads to the wanted network, with the wanted address.
profile_matches() {
	[ "$network" = "$ssid" ] || return 1
	[ "$password" = "$WIFI_PASSWORD" ] || return 1
	if [ -n "$static" ]; then
		# shellcheck disable=SC2086 # address, gateway and name servers
		[ "$link" = "$(printf '%s\n' wpa-psk off fixed manual $static)" ]
	else
		[ "$link" = "$(printf '%s\n' wpa-psk off fixed auto)" ]
	fi
}

# set_autoconnect UUID: changes settings that need no new connection
set_autoconnect() {
	if [ "$automatic $priority ${retries%% *}" != "yes $PRIORITY 0" ]; then
		nmcli connection modify "$1" connection.autoconnect yes \
			connection.autoconnect-priority "$PRIORITY" connection.autoconnect-retries 0
	fi
}

# Only nmcli's editor reads the password from standard input; an argument could be read by every user of
# the phone. HOME=/nowhere keeps the editor from saving the password in its history.
set_password() {
	printf 'set 802-11-wireless-security.psk %s\nsave persistent\nquit\n' "$WIFI_PASSWORD" |
		HOME=/nowhere XDG_CACHE_HOME=/nowhere nmcli connection edit "$1" >/dev/null 2>&1 || true
}

# Removes passwords that the editor saved in its history.
clean_history() {
	local file
	for file in "${HOME-}/.nmcli-history" "${XDG_CACHE_HOME:-${HOME-}/.cache}/nmcli-history"; do
		if [ -e "$file" ] && grep -qF 802-11-wireless-security.psk "$file"; then
			sed -i '/802-11-wireless-security[.]psk/d' "$file"
		fi
	done
}

# The value that keeps the phone's hardware address, and so its DHCP lease. NetworkManager computes a stable
# address from the profile, and a new profile would get another one.
hardware_address() {
	if [ "$network" = "$ssid" ] && [ "$stable_id" != cloudlet ]; then
		cat "/sys/class/net/$device/address"
	else
		echo stable
	fi
}

# Sets $candidate to the new profile's UUID. The profile is without autoconnect: after a reboot during the
# switch, the phone joins its old network.
make_candidate() {
	local rest
	set -- 802-11-wireless.cloned-mac-address "$(hardware_address)" connection.stable-id cloudlet
	if [ -n "$static" ]; then
		rest=${static#* }
		set -- "$@" ipv4.method manual ipv4.addresses "${static%% *}" \
			ipv4.gateway "${rest% *}" ipv4.dns "${rest#* }"
	fi
	# It prints: Connection 'cloudlet-candidate' (UUID) successfully added.
	candidate=$(nmcli connection add type wifi ifname "$device" con-name "$WIFI_CANDIDATE" autoconnect no \
		ssid "$ssid" 802-11-wireless-security.key-mgmt wpa-psk 802-11-wireless.powersave 2 \
		connection.autoconnect-priority "$PRIORITY" connection.autoconnect-retries 0 "$@")
	candidate=${candidate##*\(}
	candidate=${candidate%%\)*}
	set_password "$candidate"
	read_profile "$candidate"
	if profile_matches; then
		return 0
	fi
	nmcli connection delete "$candidate" >/dev/null
	[ "$password" = "$WIFI_PASSWORD" ] || die "NetworkManager did not accept the password of wifi '$ssid'"
	die "NetworkManager changed the settings of wifi '$ssid' that cloudlet wrote, to $(printf '%s\n' "$network" "$link" | xargs)"
}

# start_switch BEFORE [NETWORK-TO-FORGET...]: in its own session or systemd unit, because it must outlive this
# connection.
start_switch() {
	(
		umask 077
		mkdir -p "$RUN"
		rm -f "$RUN/confirmed" "$RUN/outdated"
		printf '%s\n' "$SWITCH" >"$RUN/switch"
		echo switching >"$RUN/state"
	)
	set -- sh "$RUN/switch" "$RUN" "$device" "$ssid" "$candidate" "$@"
	if booted_with_systemd; then
		systemd-run --quiet --collect --unit=cloudlet-wifi "$@"
	else
		setsid "$@" </dev/null >/dev/null 2>&1 &
		echo $! >"$RUN/pid"
	fi
}

job_runs() {
	local job
	if booted_with_systemd; then
		systemctl is-active --quiet cloudlet-wifi
	else
		[ -s "$RUN/pid" ] && read -r job <"$RUN/pid" && kill -0 "$job" 2>/dev/null
	fi
}

# Sets $state to the first word that the job wrote last, and $joined to when it joined the network, in
# seconds since boot. After a reboot, there is no file.
read_state() {
	state=''
	joined=''
	if [ -e "$RUN/state" ]; then
		read -r state joined <"$RUN/state"
	fi
}

has_joined_or_failed() { read_state && [ "$state" != switching ]; }

# A job that ended has written its result first. So look at the job before its state.
is_underway() {
	job_runs || return 1
	read_state || return 1
	[ "$state" = switching ] || [ "$state" = joined ]
}

has_ended() { ! is_underway; }

print_state() {
	if is_underway; then
		case $state in
		joined) awk -v joined="$joined" '{ print "joined", joined ? $1 - joined : 0 }' /proc/uptime ;;
		*) echo "$state" ;;
		esac
		return
	fi
	read_state
	case $state in
	'' | switching | joined) echo none ;;
	*)
		if [ -e "$RUN/outdated" ]; then
			echo none
		else
			cat "$RUN/state"
		fi
		;;
	esac
}

result() {
	wait_for "$STATE_SECONDS" has_joined_or_failed || true
	print_state
}

# Sets $device, and $before to the UUID of its present profile.
find_device() {
	local found
	found=$(wifi_device) || return 1
	device=${found%% *}
	before=${found#* }
}

# The time makes each answer different, so that Pulumi runs the confirmation after each switch.
print_switching() { echo "switching to wifi '$ssid' at $(date +%T)"; }

join() {
	# The functions above read these two.
	local ssid="$1"
	local static="$2"
	shift 2
	have nmcli || die "nmcli is missing; install NetworkManager on the phone, or delete cloudlet:wifi from the lab's file"
	if is_underway; then
		: >"$RUN/outdated"
		print_switching
		return
	fi
	if ! find_device || [ -z "$before" ]; then
		nmcli radio wifi on
		wait_for "$DEVICE_SECONDS" find_device ||
			die "NetworkManager finds no wifi device; check that the phone's wifi firmware is installed"
	fi
	clean_history
	read_profile "$before"
	if profile_matches; then
		set_autoconnect "$before"
		if [ $# -gt 0 ]; then
			wifi_forget "$before" '' "$@"
		fi
		echo "already on wifi '$ssid'"
	else
		make_candidate
		start_switch "$before" "$@"
		print_switching
	fi
}

watch() {
	if is_underway; then
		result
	else
		echo none
	fi
}

confirm() {
	read_state
	if [ "$state" = joined ]; then
		(umask 077 && : >"$RUN/confirmed")
	fi
	wait_for "$STATE_SECONDS" has_ended || true
	print_state
}

main() { "$@"; }

main "$@"
