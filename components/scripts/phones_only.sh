# phones_only.sh serve|state|remove PHONE ADDRESS PHONES ADMITTED DATA_PATH_PORT PULL_PORTS PUSH_PORT WIREGUARD, as root.
# Admits only the addresses ADMITTED to Swarm's ports and the registry's PULL_PORTS, now and at each boot. PHONES are the
# addresses of the lab's phones. The lists have commas. Without a registry, its ports are empty.
# WIREGUARD is `needed`, `unneeded` or `off`; encryption.sh sets it up.
# If everybody is admitted, the phone gets no rules, so its kernel needs no nftables.
# The text of programs/keep_rules.sh is in the variable KEEP_RULES in front of this text.
#
# The rules have their own table, because a packet that one table drops stays dropped, whatever Docker's rules accept.
# shellcheck shell=sh
. include/services.sh
. include/faults.sh
. include/nft.sh
. include/wireguard.sh
. include/phones_only.sh

PROGRAM=$CLOUDLET_DIR/phones-only
EVERYBODY=0.0.0.0/0

# swarm_ports DATA_PATH_PORT: rules that send packets for Swarm's ports to the chain `admit`
swarm_ports() { printf 'tcp dport { 2377, 7946 } goto admit; udp dport { 7946, %s, %s } goto admit' "$WG_PORT" "$1"; }

# registry_ports PORTS VERDICT: prints no rule for a lab without a registry
registry_ports() {
	if [ -n "$1" ]; then
		printf 'tcp dport { %s } %s' "$1" "$2"
	fi
}

# rules ADDRESS PHONES ADMITTED DATA_PATH_PORT PULL_PORTS PUSH_PORT: one transaction that replaces all rules.
#
# `members` has the addresses to which this phone's Docker gossips, which it does only with members of its swarm. So a
# phone that leaves the lab is admitted until it has left the swarm, and one that was off admits the phones that joined
# meanwhile. `flush` keeps that set's elements.
#
# A neighbour can send packets straight to the registry's container, or to 127.0.0.1, and Docker before 28 forwards
# them. So the registry's rules ignore the destination, and come before Docker's NAT.
#
# Containers on Docker's bridges are not admitted. A forged packet to the data path port would enter any stack's network,
# so that port is closed to them at all addresses, such as the floating one.
#
# A neighbour can use the phone as its router. So the phone forwards only published ports to tasks, and only admitted
# packets to Swarm's ports on other phones.
#
# A member with a cable and wifi in one network may send from its other address, which the phones would refuse. UDP gets
# the right one without NAT, because gossip would keep an entry of conntrack alive after the address has changed.
# The kernel then corrects an overlay packet's checksum wrongly, unless it has yet to split the packet. So it gets none.
rules() {
	cat <<-END
		# Made by cloudlet.
		table inet $RULES_TABLE
		flush table inet $RULES_TABLE
		table inet $RULES_TABLE {
			set members { type ipv4_addr; size 1024; flags dynamic, timeout; timeout 5m; }
			chain admit {
				iifname "docker*" drop
				ip saddr { $3 } accept
				ip saddr @members accept
				drop
			}
			chain prerouting {
				type filter hook prerouting priority -150
				ct state established, related accept
				iifname "lo" accept
				iifname "docker*" accept
				$(registry_ports "$5" 'goto admit')
				$(registry_ports "$6" drop)
			}
			chain input {
				type filter hook input priority -1
				ct state established, related accept
				iifname "lo" accept
				$(swarm_ports "$4")
			}
			chain forward {
				type filter hook forward priority -1
				ct state established, related accept
				iifname "docker*" udp dport $4 drop
				ct status dnat accept
				iifname != "docker*" oifname "docker_gwbridge" drop
				ip daddr != { $2 } accept
				$(swarm_ports "$4")
			}
			chain output {
				type filter hook output priority -300
				udp sport 7946 udp dport 7946 update @members { ip daddr }
				ip saddr != $1 ip daddr { $2 } udp dport $4 meta length <= $WG_MTU ip saddr set $1 udp checksum set 0
				ip saddr != $1 ip daddr { $2 } udp dport { 7946, $WG_PORT, $4 } ip saddr set $1
			}
		}
		table ip $RULES_TABLE
		flush table ip $RULES_TABLE
		table ip $RULES_TABLE {
			chain postrouting {
				type nat hook postrouting priority 99
				ip saddr != $1 ip daddr { $2 } tcp dport { 2377, 7946${5:+, $5} } snat to $1
			}
		}
	END
}

# It tries each feature on an interface and a table of its own.
has_wireguard() {
	local probe=cloudlet-probe
	if wg_is_up; then
		return 0
	fi
	ip link delete "$probe" 2>/dev/null || true
	if ip link add "$probe" type wireguard 2>/dev/null; then
		ip link delete "$probe"
	elif ! have wireguard-go || [ ! -c /dev/net/tun ]; then
		return 1
	fi
	ip rule show >/dev/null 2>&1 &&
		nft -c -f - 2>/dev/null <<-END
			table ip $probe {
				chain routed { type route hook output priority 0; ct mark set 1; }
				chain translated { type nat hook postrouting priority 0; snat to 127.0.0.1; }
			}
		END
}

check_wireguard() {
	need_nft
	has_wireguard || die "the kernel cannot encrypt the traffic between the phones; it needs CONFIG_WIREGUARD," \
		"CONFIG_IP_MULTIPLE_TABLES, CONFIG_NF_CONNTRACK_MARK, CONFIG_NFT_CT and CONFIG_NFT_NAT. To send that traffic" \
		"unencrypted, write cloudlet:swarm: {encrypt: false}"
}

load_rules() {
	local text
	text=$(rules "$@")
	need_nft
	# Before the file is written, because a file that nft refuses would keep the phone's own firewall from starting.
	printf '%s\n' "$text" | nft -f - ||
		die "the kernel refuses the firewall rules that keep other machines from Swarm's ports; it needs" \
			"CONFIG_NF_TABLES_INET, CONFIG_NFT_CT and CONFIG_NFT_NAT. To leave those ports open to the whole" \
			"network, write $EVERYBODY into swarm.admit"
	put_file "$RULES_FILE" 644 "$text" || true
}

install_program() {
	local how=''
	if put_file "$PROGRAM" 755 "${KEEP_RULES?}"; then
		how=restart
	fi
	if put_service phones-only "Admits only the lab's phones to Swarm and the registry" \
		"/bin/sh $PROGRAM $RULES_TABLE $RULES_FILE" before-docker; then
		how=restart
	fi
	start_service phones-only "$how"
}

# needs_program ADMITTED WIREGUARD
needs_program() { [ "$1" != "$EVERYBODY" ] || [ "$2" = needed ]; }

serve() {
	case $7 in
	needed) check_wireguard ;;
	off) remove_wg ;;
	esac
	if [ "$3" = "$EVERYBODY" ]; then
		remove_rules
	else
		load_rules "$@"
	fi
	if needs_program "$3" "$7"; then
		install_program
	else
		remove_program phones-only
	fi
}

state() {
	if [ "$3" != "$EVERYBODY" ]; then
		if ! nft list chain inet "$RULES_TABLE" input 2>/dev/null | grep -q 'goto admit'; then
			echo "Swarm's ports are open to other machines"
		fi
		file_fault "$RULES_FILE" "$(rules "$@")"
	fi
	if needs_program "$3" "$7"; then
		file_fault "$PROGRAM" "${KEEP_RULES?}"
		service_fault phones-only
	fi
}

remove() { remove_phones_only; }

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
