# open_ports.sh serve|state|remove PHONE ADDRESS PORTS PROXIED PROXIES, as root. Opens a firewall like postmarketOS's for
# services in the phone's own network, now and at each boot. PORTS, as in `8123/tcp 5000-5010/udp`, open to ADDRESS's
# network. The TCP ports PROXIED open only to the addresses PROXIES. Both of these lists have commas.
# shellcheck shell=sh
. include/firewall.sh
. include/wireguard.sh

PORTS_FILE=/etc/nftables.d/64_cloudlet-ports.nft
PORTS_MARK='host ports of cloudlet'
SSDP_PORT=1900
RANDOM_PORTS=32768-60999

# A search for UPnP devices goes from a random port to a multicast address, so the firewall expects no device's reply.
has_ssdp() {
	local port range
	for port in $1; do
		range=${port%/*}
		if [ "${port#*/}" = udp ] && [ "${range%-*}" -le "$SSDP_PORT" ] && [ "${range#*-}" -ge "$SSDP_PORT" ]; then
			return 0
		fi
	done
	return 1
}

# matches ADDRESS PORTS PROXIED PROXIES: prints the condition of each rule. Not every firewall has the rule of
# postmarketOS that lets the phone's own containers in.
matches() {
	local interface network port
	interface=$(interface_with "$1") || return
	network=$(ip -o -4 address show | awk -v own="$1/" 'index($4, own) == 1 { print $4; exit }')
	for port in $2; do
		port="${port#*/} dport ${port%/*}"
		printf '%s\n' "iifname { \"$interface\", \"$WG_INTERFACE\" } ip saddr $network $port" \
			"iifname \"$interface\" ip6 saddr fe80::/10 $port" "iifname \"docker*\" $port"
	done
	if has_ssdp "$2"; then
		port="udp sport $SSDP_PORT udp dport $RANDOM_PORTS"
		printf '%s\n' "iifname \"$interface\" ip saddr $network $port" "iifname \"$interface\" ip6 saddr fe80::/10 $port"
	fi
	if [ -n "$3" ]; then
		printf '%s\n' "iifname { \"$interface\", \"$WG_INTERFACE\" } ip saddr { $4 } tcp dport { $3 }" \
			"iifname \"docker*\" tcp dport { $3 }"
	fi
}

rules() {
	local found
	found=$(matches "$@") || return
	printf 'table inet filter {\n\tchain input {\n'
	printf '%s\n' "$found" | sed "s/.*/\t\t& accept comment \"$PORTS_MARK\"/"
	printf '\t}\n}\n'
}

are_loaded() { [ "$(firewall_rules "$PORTS_MARK" | grep -c .)" = "$(grep -c "$PORTS_MARK" "$PORTS_FILE")" ]; }

serve() {
	local text
	text=$(rules "$@")
	# Any package that needs nftables switches postmarketOS's firewall on for the next boot.
	if firewall_drops || have apk; then
		put_file "$PORTS_FILE" 644 "$text" || true
	fi
	if firewall_drops; then
		{ firewall_rules "$PORTS_MARK" && cat "$PORTS_FILE"; } | nft -f -
	fi
}

state() {
	firewall_drops || return 0
	if [ "$(cat "$PORTS_FILE" 2>/dev/null)" != "$(rules "$@")" ] || ! are_loaded; then
		echo "the firewall lacks its rules for services in the phone's own network"
	fi
}

remove() { close_firewall "$PORTS_FILE" "$PORTS_MARK"; }

main() {
	local action="$1"
	# A renamed phone has the rules under its new name before the old name's resources go.
	if [ "$action" = remove ] && has_different_name "$2"; then
		return
	fi
	shift 2
	"$action" "$@"
}

main "$@"
