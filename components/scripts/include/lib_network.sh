# For lib.sh: checks how Docker is set up for the network, and finds our firewall rules.
# shellcheck shell=sh

# Docker's command line, with a NUL after each word. If Docker does not run, the one that OpenRC would use.
docker_command_line() {
	local pid
	for pid in $(pidof dockerd); do
		cat "/proc/$pid/cmdline"
		return
	done
	[ -r "$DOCKER_SETTINGS" ] || return 0
	(
		# The owner wrote this file for a plain shell.
		set +eu
		# shellcheck source=/dev/null
		. "$DOCKER_SETTINGS" >/dev/null 2>&1
		# shellcheck disable=SC2086 # OpenRC splits these words, too
		printf '%s\000' dockerd ${DOCKER_OPTS-}
	)
}

# Whether Docker makes its rules with iptables; its settings may forbid rules, or choose another way.
docker_uses_iptables() {
	have iptables || return 1
	! { cat /etc/docker/daemon.json 2>/dev/null && docker_command_line; } | grep -qaE 'iptables|firewall-backend'
}

# Whether Docker's firewall rules are missing, as after a restart of the firewall. Only a restart of
# Docker makes them again.
docker_rules_are_gone() { ! iptables -w -t nat -n -L DOCKER >/dev/null 2>&1 && docker_uses_iptables; }

docker_awaits_wifi() {
	if booted_with_systemd; then
		[ -s "$DOCKER_UNIT" ]
	else
		[ -x "$WIFI_ONLINE" ] && grep -qxF "$SETTINGS_BEGIN" "$DOCKER_SETTINGS" 2>/dev/null
	fi
}

# Whether a firewall like postmarketOS's runs, which drops everything that no rule allows.
firewall_drops() {
	have nft && nft list table inet filter 2>/dev/null | grep -Eq 'hook (input|forward) .*policy drop'
}

# firewall_marks <RULES: prints `COUNT ADDRESS PORT`: how many of our rules let the swarm in, and for which address of
# the phone and which data path port network.sh wrote them
firewall_marks() {
	sed -n "s/.*comment \"$FIREWALL_MARK \([^\"]*\)\".*/\1/p" | sort | uniq -c | awk '{ print $1, $2, $3 }'
}

# Whether containers can reach other networks, by our rule or another one. postmarketOS's own rule
# comes with Docker's package.
containers_get_out() {
	local rules
	rules=$(nft list chain inet filter forward 2>/dev/null) || return 0
	contains "$rules" 'policy drop' || return 0
	printf '%s\n' "$rules" | grep 'iifname.*"docker' | grep -q accept
}

# Commands for nft that delete our rules.
firewall_removals() {
	local chain
	for chain in input forward; do
		nft -a list chain inet filter "$chain" 2>/dev/null |
			sed -n "s/.*comment \"cloudlet-.*# handle \([0-9]*\).*/delete rule inet filter $chain handle \1/p"
	done
}
