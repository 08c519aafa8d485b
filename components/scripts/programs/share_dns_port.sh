#!/bin/sh
# Made by cloudlet. It goes when no service of the lab publishes port 53.
#
# share-dns-port PORT: the phone's own name server has port 53 on loopback, so Swarm publishes a service's port 53 as
# PORT. This program sends the questions for port 53 of the phone's other addresses there.
set +e

TABLE='ip cloudlet-dns'

# The floating address comes and goes. On the cable, the phone's own server answers.
addresses() {
	ip -o -4 address show scope global |
		awk '$2 !~ /^(usb|docker|br-)/ { sub("/.*", "", $4); printf "%s%s", comma, $4; comma = ", " }'
}

has_own_server() { grep -q '^ *[0-9]*: ..00007F:0035 ' /proc/net/udp; }

# A service of an older cloudlet keeps port 53 until its next update.
docker_has_port() {
	local chain
	for chain in DOCKER DOCKER-INGRESS; do
		iptables -w -t nat -S "$chain" 2>/dev/null
	done | grep -q -e '--dport 53 .*DNAT'
}

# The port changes before Docker's NAT, and changes back after it, because Linux translates a connection only once.
redirection() {
	local protocol
	for protocol in udp tcp; do
		echo "add rule $TABLE questions ip daddr { $1 } $protocol dport 53 $protocol dport set $2"
		echo "add rule $TABLE answers ip saddr { $1 } $protocol sport $2 ct direction reply $protocol sport set 53"
	done
}

# The mesh redirects its ports on loopback, too. It cannot redirect a connection that Linux does not track.
exemption() {
	local protocol
	for protocol in udp tcp; do
		echo "add rule $TABLE questions ip daddr { 127.0.0.1, 127.0.0.53 } $protocol dport 53 notrack"
		echo "add rule $TABLE questions ip saddr { 127.0.0.1, 127.0.0.53 } $protocol sport 53 notrack"
	done
}

# rules PORT: one transaction that replaces the table
rules() {
	local own
	cat <<-END
		table $TABLE
		delete table $TABLE
		table $TABLE {
			chain questions { }
			chain answers { }
			chain prerouting { type filter hook prerouting priority -300; jump questions; }
			chain output { type filter hook output priority -300; jump questions; }
			chain input { type filter hook input priority 300; jump answers; }
			chain postrouting { type filter hook postrouting priority 300; jump answers; }
		}
	END
	if has_own_server; then
		exemption
	fi
	own=$(addresses)
	if [ -n "$own" ] && ! docker_has_port; then
		redirection "$own" "$1"
	fi
}

# systemd sends its signal to each new process of the service, too.
stop() {
	trap '' TERM
	nft "delete table $TABLE"
	exit 0
}

main() {
	local loaded=''
	local wanted
	trap stop TERM INT HUP
	while :; do
		wanted=$(rules "$1")
		# A restart of the firewall deletes all tables.
		nft "list table $TABLE" >/dev/null 2>&1 || loaded=''
		if [ "$wanted" != "$loaded" ] && echo "$wanted" | nft -f -; then
			loaded=$wanted
		fi
		sleep 5 &
		wait $!
	done
}

main "$@"
