#!/bin/sh
# Made by cloudlet. It goes when the phone leaves the lab.
#
# phones-only TABLE FILE: loads the firewall rules in FILE at boot, and again after something has deleted their TABLE.
# They admit only the lab's phones to the ports of Swarm and of the lab's registry.
set +e

main() {
	trap 'exit 0' TERM INT HUP
	while :; do
		if ! contains "$(nft list tables inet)" "$1" && ! nft -f "$2"; then
			logger -t cloudlet "nft failed, so other machines reach the ports of Swarm and the registry"
		fi
		sleep 5 &
		wait $!
	done
}

main "$@"
