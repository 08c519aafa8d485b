# floating_address.sh hold ADDRESS OWN_ADDRESS PRIORITY SWARM [PEER...]; floating_address.sh state;
# floating_address.sh await_holder ADDRESS; floating_address.sh remove; as root.
# The managers watch each other with keepalived, and the healthy one with
# the highest PRIORITY has ADDRESS. It is a service of our own, so that the owner's keepalived stays as it is.
# shellcheck shell=sh
. include/services.sh
. include/firewall.sh
. include/faults.sh

NAME=cloudlet-address
PLACE=$CLOUDLET_DIR/floating-address
ADDRESS_FIREWALL=/etc/nftables.d/61_$NAME.nft
ADDRESS_MARK='floating address'
ADDRESS_PROTOCOLS=/etc/iproute2/rt_addrprotos
KEEPALIVED_MARK='# added by keepalived'

install_keepalived() {
	if have keepalived; then
		return 0
	fi
	install_package keepalived
	have keepalived || die "a floating address needs keepalived, and the phone's packages have none;" \
		"remove cloudlet:floatingAddress"
}

# configuration PEER...: prints keepalived.conf, with the variables of `hold`.
#
# preempt_delay moves the address back late: when a phone returns, Swarm may need two minutes to restart its tasks.
#
# keepalived 2.3 never leaves its fault state if a first check recovers before a second one has ended for the first
# time, as after a boot. So there is one check only.
configuration() {
	cat <<-END
		# Made by cloudlet.
		global_defs {
			enable_script_security
			script_user root
			vrrp_garp_master_refresh 60
		}
		vrrp_script healthy {
			script "$PLACE/healthy"
			interval 4
			timeout 20
			fall 2
		}
		vrrp_instance cloudlet {
			state BACKUP
			interface $interface
			virtual_router_id $((${address##*.} % 255 + 1))
			priority $priority
			preempt_delay 180
			unicast_src_ip $own
			unicast_peer {
				$(printf '%s\n' "$@")
			}
			virtual_ipaddress {
				$address/32
			}
			track_script {
				healthy
			}
		}
	END
}

# A line for the check. Without Docker's firewall rules, a published port answers only on the phone itself.
rules_check() {
	if docker_uses_iptables; then
		echo "$(command -v iptables) -w -t nat -n -L DOCKER >/dev/null 2>&1 || exit 1"
	fi
}

# proxy_check PEER...: in a lab with names, prints the end of the check; its first line continues the line `esac`.
# A manager is not healthy if its proxy is silent while a peer's proxy answers. If no proxy answers at all, the address
# must stay, because other services use it, too.
proxy_check() {
	local fetch='busybox wget -q -O'
	[ -n "${NEEDS_PROXY-}" ] || return 0
	if have wget; then
		fetch='wget -q -O'
	fi
	if have curl; then
		fetch='curl -fs -o'
	fi
	cat <<-END
		 || exit
		answers() { timeout 3 $fetch /dev/null "http://\$1/" 2>/dev/null; }
		answers $own && exit
		for peer in $*; do ! answers "\$peer" || exit; done
	END
}

# hold ADDRESS OWN_ADDRESS PRIORITY SWARM [PEER...]
hold() {
	local address="$1"
	local own="$2"
	local priority="$3"
	local swarm="$4"
	local changed=''
	local interface started
	shift 4
	interface=$(interface_with "$own")
	install_keepalived
	# A phone that left the lab while it was off does not manage our swarm. Until the swarm has a new leader, managers
	# do not know its id or do not answer, but the applications run all the same.
	if put_file "$PLACE/healthy" 755 "#!/bin/sh
# Made by cloudlet.
$(rules_check)
case \$(timeout 5 docker info --format '{{.Swarm.ControlAvailable}} {{with .Swarm.Cluster}}{{.ID}}{{end}}' 2>/dev/null) in
'true $swarm' | 'true ') ;;
'') timeout 10 docker version >/dev/null 2>&1 ;;
*) exit 1 ;;
esac$(proxy_check "$@")"; then
		changed=yes
	fi
	if put_file "$PLACE/keepalived.conf" 644 "$(configuration "$@")"; then
		changed=yes
	fi
	started="$(command -v keepalived) --vrrp --dont-fork --log-console --use-file=$PLACE/keepalived.conf"
	put_service address "The lab's floating address" "$started --pid=/run/$NAME.pid --vrrp_pid=/run/$NAME-vrrp.pid" || true
	# Managers ask each other with a protocol of its own, VRRP.
	open_firewall "$ADDRESS_FIREWALL" "$ADDRESS_MARK" "$interface" "ip protocol vrrp"
	# A restart would drop the address.
	if [ -n "$changed" ] && service_do status "$NAME"; then
		kill -HUP "$(cat "/run/$NAME.pid")"
	fi
	start_service address
}

# await_holder ADDRESS: an election takes about four seconds. Silence is no error, because a firewall may drop pings.
await_holder() {
	local tries=10
	until busybox ping -c 1 -W 1 "$1" >/dev/null 2>&1; do
		tries=$((tries - 1))
		[ "$tries" -gt 0 ] || return 0
	done
}

# Prints what is wrong, or nothing.
state() {
	if ! [ -s "$PLACE/keepalived.conf" ] || ! service_do status "$NAME"; then
		echo "keepalived does not run"
	elif firewall_lacks "$ADDRESS_MARK"; then
		echo "the firewall drops what managers ask each other"
	else
		command_fault keepalived
		service_fault address
		file_fault "$PLACE/healthy"
		firewall_fault "$ADDRESS_FIREWALL"
	fi
}

# keepalived registers a name for its addresses in iproute2's files, and never removes it:
# https://github.com/acassen/keepalived/pull/2488
forget_address_protocol() {
	local file
	# The owner's own keepalived uses that name, too.
	[ ! -s /etc/keepalived/keepalived.conf ] || return 0
	for file in "$ADDRESS_PROTOCOLS" "$ADDRESS_PROTOCOLS.d/keepalived.conf"; do
		grep -qs "$KEEPALIVED_MARK" "$file" || continue
		sed -i "/$KEEPALIVED_MARK/d" "$file"
		if ! [ -s "$file" ]; then
			rm "$file"
			rmdir "$ADDRESS_PROTOCOLS.d" 2>/dev/null || true
			rmdir /etc/iproute2 2>/dev/null || true
		fi
	done
}

remove() {
	remove_service address
	forget_address_protocol
	close_firewall "$ADDRESS_FIREWALL" "$ADDRESS_MARK"
	rm -rf "$PLACE"
}

main() { "$@"; }

main "$@"
