# The WireGuard interface of a phone. components/phones/encryption/README.md has the design.
# shellcheck shell=sh

WG_INTERFACE=cloudlet-wg
# shellcheck disable=SC2034 # encryption.sh uses it
WG_PORT=7947
# Packets with this mark take the routing table that leads into the interface. Tailscale and wg-quick have later rules.
WG_MARK=0x1f0b
WG_ROUTES=794
WG_RULE_PRIORITY=794
# Linux's reverse path filter drops all packets of an interface without an address. RFC 7600 reserves this one.
WG_DUMMY_ADDRESS=192.0.0.8/32
# The wifi's MTU, so that Docker's networks stay as they are. The encrypted packet is fragmented instead.
WG_MTU=1500
WG_DIR=$CLOUDLET_DIR/wireguard
WG_CONFIG=$WG_DIR/config
# A line `ADDRESS KEY STAGE` for each other phone.
WG_LINKS=$WG_DIR/links
WG_TABLE=cloudlet-wireguard
WG_RULES_FILE=/etc/nftables.d/58_cloudlet-wireguard.nft
WG_FIREWALL_FILE=/etc/nftables.d/65_cloudlet-wireguard.nft
WG_FIREWALL_MARK='WireGuard of cloudlet'
# The data of a ping that fills the interface's MTU.
LARGEST_PING=1472

has_wg_interface() { [ -e "/sys/class/net/$WG_INTERFACE" ]; }

has_wg_rule() { ip rule show | grep -q "fwmark $WG_MARK "; }

wg_is_up() { has_wg_interface && has_wg_rule && ip route show table "$WG_ROUTES" 2>/dev/null | grep -q "$WG_INTERFACE"; }

# As wg-quick, it takes the program wireguard-go if the kernel has no WireGuard.
add_wg_interface() {
	if ! ip link add "$WG_INTERFACE" type wireguard 2>/dev/null; then
		wireguard-go "$WG_INTERFACE" >/dev/null
	fi
}

# It needs no wifi, so it works early in a boot. The route comes last, because wg_is_up tests it.
start_wg() {
	has_wg_interface || add_wg_interface || return
	wg syncconf "$WG_INTERFACE" "$WG_CONFIG" || return
	# Packets arrive here from addresses whose route is the wifi.
	echo 2 >"/proc/sys/net/ipv4/conf/$WG_INTERFACE/rp_filter" || return
	ip address replace "$WG_DUMMY_ADDRESS" scope link dev "$WG_INTERFACE" || return
	ip link set "$WG_INTERFACE" mtu "$WG_MTU" up || return
	has_wg_rule || ip rule add fwmark "$WG_MARK" table "$WG_ROUTES" priority "$WG_RULE_PRIORITY" || return
	ip route replace default dev "$WG_INTERFACE" table "$WG_ROUTES"
}

# sends_encrypted ADDRESS: whether the overlays' packets to it go into the interface. For a phone of the lab, this starts
# no process.
sends_encrypted() {
	local address stage
	[ -e "$WG_RULES_FILE" ] || return
	while read -r address _ stage; do
		if [ "$address" = "$1" ]; then
			[ "$stage" != plain ]
			return
		fi
	done <"$WG_LINKS"
	! nft get element ip "$WG_TABLE" send_plain "{ $1 }" >/dev/null 2>&1
}

# link_works SECONDS ADDRESS: whether a packet of full size gets through the interface and back, in about this time
link_works() {
	local tries="$1"
	until busybox ping -c 1 -W 1 -s "$LARGEST_PING" -I "$WG_INTERFACE" "$2" >/dev/null 2>&1; do
		tries=$((tries - 1))
		[ "$tries" -gt 0 ] || return 1
	done
}

# broken_links SECONDS ADDRESS...: prints those whose link does not work
broken_links() (
	seconds=$1
	shift
	for address in "$@"; do
		if ! link_works "$seconds" "$address"; then
			echo "$address"
		fi &
	done
	wait
)

# Commands for nft that delete our rules from a firewall like postmarketOS's.
wg_firewall_removals() {
	local chain
	for chain in input forward; do
		nft -a list chain inet filter "$chain" 2>/dev/null |
			sed -n "s/.*comment \"$WG_FIREWALL_MARK\".*# handle \([0-9]*\).*/delete rule inet filter $chain handle \1/p"
	done
}

# The files go first, or keep_rules.sh would bring the rest back.
remove_wg() {
	[ -e "$WG_DIR" ] || return 0
	rm -f "$WG_CONFIG" "$WG_RULES_FILE" "$WG_FIREWALL_FILE"
	if have nft; then
		nft delete table ip "$WG_TABLE" 2>/dev/null || true
		wg_firewall_removals | nft -f -
	fi
	ip rule delete fwmark "$WG_MARK" table "$WG_ROUTES" 2>/dev/null || true
	ip link delete "$WG_INTERFACE" 2>/dev/null || true
	rm -rf "$WG_DIR"
}
