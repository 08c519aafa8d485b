# For lib.sh: reads and deletes NetworkManager's wifi profiles.
# shellcheck shell=sh

# Prints `DEVICE UUID`: the wifi device that NetworkManager manages, and its present profile. UUID is empty if
# the device is on no network. Fails if there is no such device.
wifi_device() {
	local devices
	have nmcli || return 1
	devices=$(bounded 10 nmcli -e no -t -f DEVICE,TYPE,STATE,CON-UUID device status 2>/dev/null) || return 1
	devices=$(printf '%s\n' "$devices" | sed -n '/:unmanaged:/d; /:wifi:/{s/:wifi:[^:]*:/ /p;q;}')
	[ -n "$devices" ] || return 1
	printf '%s\n' "$devices"
}

# wifi_profiles NAME [NETWORK...] <SETTINGS: prints the UUID of each profile that has this name, is for one of
# these networks, or is left from an interrupted switch
wifi_profiles() {
	local name="$1"
	local line uuid network
	shift
	while IFS= read -r line; do
		case $line in
		connection.uuid:*) uuid=${line#*:} ;;
		connection.id:"$name" | connection.id:"$WIFI_CANDIDATE") echo "$uuid" ;;
		802-11-wireless.ssid:*)
			for network in "$@"; do
				if [ "${line#*:}" = "$network" ]; then
					echo "$uuid"
				fi
			done
			;;
		esac
	done
}

# wifi_forget KEPT NAME [NETWORK...]: deletes the profiles of wifi_profiles, except the one with the UUID KEPT
wifi_forget() {
	local kept="$1"
	local wifis unwanted
	shift
	wifis=$(nmcli -e no -t -f UUID,TYPE connection show | sed -n 's/:802-11-wireless$//p')
	# shellcheck disable=SC2086 # a list of UUIDs
	unwanted=$(nmcli -e no -t -f connection.uuid,connection.id,802-11-wireless.ssid connection show $wifis |
		wifi_profiles "$@" | sort -u | grep -vxF "$kept") || return 0
	# shellcheck disable=SC2086 # a list of UUIDs
	nmcli connection delete $unwanted >/dev/null
}
