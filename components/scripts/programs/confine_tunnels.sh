#!/bin/sh
# Made by cloudlet. It goes when the lab has no tunnel.
#
# confine-tunnels ADDRESS...: a tunnel's container has a way out through its phone, on which it would reach all
# published ports, and so the private names. This program closes that way to this phone and to the lab's ADDRESSes.
set +e

# A tunnel is a container in this network. The proxy there gets the rules, too, and has no way out anyway.
NETWORK=cloudlet-public
TABLE='inet cloudlet-tunnel'
# This phone's addresses may change, and nft may fail. So the rules are written again this often.
REPEAT_SECONDS=60
DOCKER_SECONDS=120

# Docker's bridges count with their whole subnets, because the routing mesh has an address there.
own_addresses() {
	ip -o -4 address show | awk '$2 !~ /^(docker|br-)/ { sub("/.*", "", $4) } $2 != "lo" { print $4 }'
}

# rules ADDRESS...: one transaction that replaces the table. Docker asks the network's name server as root from the
# container's namespace, and that server may be a service of the lab.
rules() {
	local address
	cat <<-END
		table $TABLE
		delete table $TABLE
		table $TABLE {
			chain output { type filter hook output priority 0; }
		}
		add rule $TABLE output meta skuid 0 udp dport 53 accept
		add rule $TABLE output meta skuid 0 tcp dport 53 accept
		add rule $TABLE output ip6 daddr fe80::/10 drop
	END
	for address in "$@" $(own_addresses); do
		echo "add rule $TABLE output ip daddr $address drop"
	done
}

# The rules are in the container's own namespace. So they outlast a restart of the firewall, and end with the container.
confine() {
	local containers namespaces namespace
	containers=$(bounded "$DOCKER_SECONDS" docker ps -q --filter "network=$NETWORK" | grep .) || return
	# shellcheck disable=SC2086 # a list of containers
	namespaces=$(bounded "$DOCKER_SECONDS" docker inspect --format '{{.NetworkSettings.SandboxKey}}' $containers)
	for namespace in $namespaces; do
		if ! rules "$@" | nsenter "-n$namespace" nft -f - && [ -e "$namespace" ]; then
			logger -t cloudlet "nft failed, so a tunnel still reaches the lab's published ports"
		fi
	done
}

# Prints a line now, and one for each container that starts. --since covers the time in which Docker's command starts.
starts() {
	echo now
	bounded "$REPEAT_SECONDS" docker events --since 10s --filter type=container --filter event=start --format start
}

main() {
	trap 'trap "" TERM; kill 0; exit 0' TERM
	while :; do
		# This question comes first, because systemd's socket starts a stopped Docker at any request.
		if service_do status docker; then
			starts | while read -r _; do
				confine "$@" </dev/null
			done &
			wait $!
		fi
		sleep 1 &
		wait $!
	done
}

main "$@"
