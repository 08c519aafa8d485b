# wifi_now.sh: prints the phone's IPv4 addresses on its wifi, and the network if the phone will stay on it.
# A profile gets autoconnect only at the end of a switch (wifi_switch.sh). Changes nothing.
# shellcheck shell=sh

main() {
	local found
	found=$(wifi_device) || return 0
	echo "addresses=$(ip -4 -o address show dev "${found%% *}" | sed -n 's/.* inet \([0-9.]*\).*/\1/p' | xargs)"
	[ -n "${found#* }" ] || return 0
	nmcli -e no -g connection.autoconnect,802-11-wireless.ssid connection show "${found#* }" |
		sed -n '1{/^yes$/!q;}; 2s/^/ssid=/p'
}

main "$@"
