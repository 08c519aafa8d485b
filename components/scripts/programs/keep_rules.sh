#!/bin/sh
# Made by cloudlet. It goes when the phone leaves the lab.
#
# phones-only TABLE FILE: loads the firewall rules in FILE at boot, and again after something has deleted their TABLE.
# They admit only the lab's phones to the ports of Swarm and of the lab's registry.
# If the phones encrypt their traffic, it does the same for WireGuard's rules and interface.
set +e
. include/wireguard.sh

# keep TABLES TABLE FILE CONSEQUENCE
keep() {
	if [ -e "$3" ] && ! contains "$1" "$2" && ! nft -f "$3"; then
		logger -t cloudlet "nft failed, so $4"
	fi
}

# Without the routes, the rules drop what they would encrypt. So this check, which starts programs, may be rare.
ROUTE_CHECK_ROUNDS=24
rounds_left=0

keep_wg() {
	local error
	rounds_left=$((rounds_left - 1))
	if [ "$rounds_left" -gt 0 ] && has_wg_interface; then
		return
	fi
	if wg_is_up || error=$(start_wg 2>&1); then
		rounds_left=$ROUTE_CHECK_ROUNDS
	else
		logger -t cloudlet "WireGuard did not start, so this phone's containers reach no other phone: $error"
	fi
}

main() {
	local tables
	trap 'exit 0' TERM INT HUP
	while :; do
		tables=$(nft list tables)
		keep "$tables" "ip $WG_TABLE" "$WG_RULES_FILE" "the traffic to other phones is not encrypted"
		keep "$tables" "inet $1" "$2" "other machines reach the ports of Swarm and the registry"
		if [ -e "$WG_CONFIG" ]; then
			keep_wg
		fi
		sleep 5 &
		wait $!
	done
}

main "$@"
