# phones_only.sh serve|state|remove PHONE ADDRESS PHONES ADMITTED DATA_PATH_PORT PULL_PORTS PUSH_PORT, as root.
# Admits only the addresses ADMITTED to Swarm's ports and the registry's PULL_PORTS, now and at each boot. PHONES are the
# addresses of the lab's phones. The lists have commas. Without a registry, the last two arguments are empty.
# The text of programs/keep_rules.sh is in the variable KEEP_RULES in front of this text.
#
# The rules have their own table, because a packet that one table drops stays dropped, whatever Docker's rules accept.
# shellcheck shell=sh
. include/services.sh
. include/faults.sh
. include/nft.sh
. include/phones_only.sh

PROGRAM=$CLOUDLET_DIR/phones-only

# swarm_ports DATA_PATH_PORT VERDICT [CONDITION]
swarm_ports() { printf '%stcp dport { 2377, 7946 } %s; %sudp dport { 7946, %s } %s' "${3:+$3 }" "$2" "${3:+$3 }" "$1" "$2"; }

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
# Containers get no access to Swarm's ports. A forged packet to the data path port would enter any stack's network, so
# that port is closed to them at all addresses, such as the floating one.
#
# A neighbour that routes to a task's own address would get past a login, so only published ports are forwarded to tasks.
#
# A member with a cable and wifi in one network may send from its other address, which the phones would refuse.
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
				$(swarm_ports "$4" 'goto admit')
			}
			chain forward {
				type filter hook forward priority -1
				ct state established, related accept
				$(swarm_ports "$4" drop "iifname \"docker*\" ip daddr { $2 }")
				iifname "docker*" udp dport $4 drop
				ct status dnat accept
				iifname != "docker*" oifname "docker_gwbridge" drop
			}
			chain output {
				type filter hook output priority 0
				udp sport 7946 udp dport 7946 update @members { ip daddr }
			}
		}
		table ip $RULES_TABLE
		flush table ip $RULES_TABLE
		table ip $RULES_TABLE {
			chain postrouting {
				type nat hook postrouting priority 99
				ip saddr $1 accept
				ip daddr != { $2 } accept
				$(swarm_ports "$4" "snat to $1")
				$(registry_ports "$5" "snat to $1")
			}
		}
	END
}

serve() {
	local text
	local how=''
	text=$(rules "$@")
	need_nft
	# Before the file is written, because a file that nft refuses would keep the phone's own firewall from starting.
	printf '%s\n' "$text" | nft -f - ||
		die "the kernel refuses the firewall rules that keep other machines from Swarm's ports; it needs" \
			"CONFIG_NF_TABLES_INET, CONFIG_NFT_CT and CONFIG_NFT_NAT. To leave those ports open to the whole" \
			"network, write 0.0.0.0/0 into swarm.admit"
	put_file "$RULES_FILE" 644 "$text" || true
	if put_file "$PROGRAM" 755 "${KEEP_RULES?}"; then
		how=restart
	fi
	if put_service phones-only "Admits only the lab's phones to Swarm and the registry" \
		"/bin/sh $PROGRAM $RULES_TABLE $RULES_FILE" before-docker; then
		how=restart
	fi
	start_service phones-only "$how"
}

state() {
	if ! nft list chain inet "$RULES_TABLE" input 2>/dev/null | grep -q 'goto admit'; then
		echo "Swarm's ports are open to other machines"
	fi
	file_fault "$RULES_FILE" "$(rules "$@")"
	file_fault "$PROGRAM" "${KEEP_RULES?}"
	service_fault phones-only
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
