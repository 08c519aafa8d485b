# network.sh PHONE ADDRESS DATA_PATH_PORT, as root.
# If the phone has a firewall like postmarketOS's, which drops everything else: lets the swarm in from
# ADDRESS's network, and lets containers reach other networks. A restart of the firewall would delete
# Docker's rules, so we add ours to the running ones, and write them to a file for the next boot.
# shellcheck shell=sh

# How many rules the function `rules` prints for each chain.
INPUT_RULES=3
FORWARD_RULES=2

# network_of ADDRESS PREFIX. It computes byte by byte, because some phones' shells have only 32 bits.
network_of() {
	local left="$2"
	local network=''
	local byte bits
	for byte in $(printf '%s\n' "$1" | tr . ' '); do
		bits=$((left > 8 ? 8 : left))
		left=$((left - bits))
		network=$network.$((byte & (256 - (1 << (8 - bits)))))
	done
	printf '%s/%s\n' "${network#.}" "$2"
}

# The interface that has ADDRESS and the network behind it: `wlan0 192.168.8.0/24`
interface_and_network() {
	local interface place
	ip -o -4 address show | while read -r _ interface _ place _; do
		if [ "${place%/*}" = "$1" ]; then
			printf '%s %s\n' "$interface" "$(network_of "$1" "${place#*/}")"
		fi
	done
}

addresses() { ip -o -4 address show scope global | awk '{ sub("/.*", "", $4); print $4 }' | xargs; }

# rules INTERFACE NETWORK ADDRESS PORT. input: Swarm's three ports, and encrypted overlay networks.
# forward: traffic from containers, and to their published ports.
rules() {
	local from="iifname \"$1\" ip saddr $2"
	local mark="accept comment \"$FIREWALL_MARK $3 $4\""
	local through="accept comment \"$CONTAINERS_MARK\""
	cat <<-END
		table inet filter {
			chain input {
				$from tcp dport { 2377, 7946 } $mark
				$from udp dport { 7946, $4 } $mark
				$from ip protocol esp $mark
			}
			chain forward {
				iifname "docker*" $through
				iifname "$1" oifname "docker*" $through
			}
		}
	END
}

is_loaded_at_boot() { grep -qs 'nftables\.d/' /etc/nftables.nft /etc/nftables.conf; }

# is_loaded ADDRESS PORT
is_loaded() {
	[ "$(nft list chain inet filter input | firewall_marks)" = "$INPUT_RULES $1 $2" ] &&
		[ "$(nft list chain inet filter forward | grep -c "comment \"$CONTAINERS_MARK\"")" = "$FORWARD_RULES" ]
}

main() {
	local place text
	place=$(interface_and_network "$2")
	[ -n "$place" ] || die "phones.$1.address is $2, but the phone has $(addresses);" \
		"write the address that the other phones reach, or set it with cloudlet:wifi.static"
	text=$(rules "${place% *}" "${place#* }" "$2" "$3")
	if ! firewall_drops; then
		# Any package that needs nftables switches postmarketOS's firewall on for the next boot.
		if have apk; then
			put_file "$FIREWALL_FILE" 644 "$text" || true
		fi
		echo "no firewall blocks the swarm"
		return
	fi
	is_loaded_at_boot || die "the phone's firewall blocks the swarm, and does not read" \
		"${FIREWALL_FILE%/*} at boot. Open 2377/tcp, 7946/tcp, 7946/udp and $3/udp there, or include that folder"
	if put_file "$FIREWALL_FILE" 644 "$text" || ! is_loaded "$2" "$3"; then
		{ firewall_removals && cat "$FIREWALL_FILE"; } | nft -f -
		echo "the firewall now lets in the swarm from ${place#* } on ${place% *}, and lets containers out"
	fi
}

main "$@"
