# engine.sh USER, as root.
# Installs and starts Docker, now and at each boot after the wifi; lets USER use it; keeps the phone awake.
# shellcheck shell=sh

# This step does not fail if the swarm takes longer, because the other phones may be off.
REJOIN_SECONDS=20
# A manager with Docker 27 or older names no protocol in its TLS handshake, and a newer Docker would refuse to join
# through it: https://github.com/moby/swarmkit/pull/3189
ACCEPT_OLD_MANAGERS=GRPC_ENFORCE_ALPN_ENABLED=false
PACKAGE_RULES=/etc/nftables.d/51_docker.nft

# Not empty once a file of the init system has changed.
changed=''

install_docker() {
	if have apk; then
		install_package docker docker-cli
	elif have apt-get; then
		install_package docker.io
		# From Debian 13 on, the command `docker` has its own package.
		if apt-cache show docker-cli >/dev/null 2>&1; then
			install_package docker-cli
		fi
	else
		die "Docker is missing, and the phone has neither apk nor apt-get to install it; install Docker by hand"
	fi
}

admits_containers() { grep -qs '^[[:space:]]*iifname "docker\*" accept' "$@"; }

# postmarketOS's firewall rules for Docker come with Docker's package, and are loaded at the next boot only. Until then,
# a task could not reach a port that its own phone publishes.
load_package_rules() {
	if ! admits_containers "$PACKAGE_RULES" || ! firewall_drops || ! grep -qs '^[^#]*nftables\.d/' /etc/nftables.nft; then
		return 0
	fi
	if ! nft list chain inet filter input | admits_containers; then
		nft -f - <"$PACKAGE_RULES" || echo "until the next boot, tasks cannot reach the ports of this phone"
	fi
}

# A module may be built into the kernel, so errors do not matter here; preflight.sh finds what is missing.
load_modules() {
	local at_boot=''
	local module
	for module in overlay br_netfilter vxlan ip_vs tun; do
		if [ ! -e "/sys/module/$module" ]; then
			modprobe "$module" 2>/dev/null || true
		fi
	done
	# Docker loads ip_vs only after it has tried to configure it, so its first networks would lack their settings.
	if [ -e /proc/net/ip_vs ]; then
		at_boot=ip_vs
	fi
	# Without systemd, /dev/net/tun exists only while its module is loaded.
	if [ -e /sys/module/tun ]; then
		at_boot="${at_boot:+$at_boot }tun"
	fi
	# shellcheck disable=SC2086 # a list of modules
	if [ -n "$at_boot" ] && put_file "$MODULES_FILE" 644 "$(printf '%s\n' '# Made by cloudlet.' $at_boot)"; then
		echo "at each boot, the phone loads: $at_boot"
	fi
}

# At boot, Docker fails while the wifi is not up, because a node must find its own address. After a few
# tries, neither init system starts it again. So Docker must wait for the wifi.
wifi_online() {
	cat <<'END'
#!/sbin/openrc-run
# Made by cloudlet. Docker needs this service: without a route it would not start.
description="Waits until the wifi has a route"

depend() {
	use networkmanager
	before docker
}

start() {
	ebegin "Waiting for the wifi"
	left=60
	until ip -4 route show | grep -v -e ' dev usb' -e ' dev docker' | grep -q ' dev ' || [ "$left" -eq 0 ]; do
		sleep 1
		left=$((left - 1))
	done
	# Where the wifi takes longer, Docker is started again and again by its supervisor.
	eend 0
}
END
}

# A stopped Docker may leave a link of an overlay network. The next Docker could not make that network.
# shellcheck disable=SC2016 # the init system's shell expands it
CLEAR_LINKS='for link in /sys/class/net/vx-*; do ip link delete "${link##*/}" 2>/dev/null; done'
# Docker cannot start on a full disk.
RELEASE_RESERVE="/bin/sh $CLOUDLET_DIR/keep-reserves release"

# Prints the owner's settings for OpenRC's service, and then ours.
openrc_settings() {
	if [ -e "$DOCKER_SETTINGS" ]; then
		sed "/^$SETTINGS_BEGIN\$/,/^$SETTINGS_END\$/d" "$DOCKER_SETTINGS"
	fi
	cat <<-END
		$SETTINGS_BEGIN
		pidof dockerd >/dev/null || $CLEAR_LINKS
		pidof dockerd >/dev/null || $RELEASE_RESERVE 2>/dev/null
		rc_need="\${rc_need-} ${WIFI_ONLINE##*/}"
		respawn_delay=10
		respawn_max=0
		LOGPROXY_ROTATION_SIZE=5242880
		LOGPROXY_ROTATED_FILES=2
		export $ACCEPT_OLD_MANAGERS
		$SETTINGS_END
	END
}

await_wifi_with_openrc() {
	local settings
	if put_file "$WIFI_ONLINE" 755 "$(wifi_online)"; then
		changed=yes
	fi
	settings=$(openrc_settings)
	if put_file "$DOCKER_SETTINGS" 644 "$settings"; then
		changed=yes
	fi
}

await_wifi_with_systemd() {
	if put_file "$DOCKER_UNIT" 644 "# Made by cloudlet: without a route Docker would not start.
[Unit]
Wants=network-online.target
After=network-online.target nftables.service
StartLimitIntervalSec=0

[Service]
Environment=$ACCEPT_OLD_MANAGERS
ExecStartPre=-/bin/sh -c '$(printf '%s' "$CLEAR_LINKS" | sed 's/\$/$$/g')'
ExecStartPre=-$RELEASE_RESERVE
RestartSec=10"; then
		changed=yes
	fi
}

await_wifi() {
	if booted_with_systemd; then
		await_wifi_with_systemd
	else
		await_wifi_with_openrc
	fi
	if [ -n "$changed" ]; then
		echo "Docker waits for the network at boot"
	fi
}

# docker.socket keeps a request until Docker has started. If Docker fails at each start, systemd never gives up, and
# each `docker` command would wait forever. With FlushPending, systemd drops the requests after each failed start.
refuse_requests_after_failure() {
	if put_file "$DOCKER_SOCKET_UNIT" 644 '# Made by cloudlet: a request fails if Docker does not start.
[Socket]
FlushPending=yes'; then
		changed=yes
	fi
}

# postmarketOS lets systemd-oomd kill programs in Docker's slice and in its parent. A phone with 2 GB
# reaches that memory pressure when it starts a few containers.
exempt_from_oomd() {
	local file
	systemctl cat systemd-oomd.service >/dev/null 2>&1 || return 0
	for file in "$OOMD_SLICE" "$OOMD_ROOT"; do
		if put_file "$file" 644 '# Made by cloudlet: containers are not to be killed for memory pressure.
[Slice]
ManagedOOMMemoryPressure=auto'; then
			changed=yes
		fi
	done
}

# In some releases, the unit looks for containerd in the wrong folder, and Docker waits forever.
find_containerd() {
	local program
	program=$(systemctl show --property=ExecStart containerd.service 2>/dev/null |
		sed -n 's/.*{ path=\([^ ;]*\).*/\1/p')
	if [ -z "$program" ] || [ -x "$program" ] || ! have containerd; then
		return 0
	fi
	if put_file "$CONTAINERD_UNIT" 644 "# Made by cloudlet: $program is not there.
[Service]
ExecStart=
ExecStart=$(command -v containerd)"; then
		changed=yes
	fi
}

# Whether the kernel accepts the kind of rule that Docker makes; tried in our own chain.
kernel_accepts_nat_rules() {
	local accepted
	docker_uses_iptables || return 0
	iptables -w -t nat -N CLOUDLET 2>/dev/null || true
	accepted=$(yes_or_no iptables -w -t nat -A CLOUDLET -m addrtype --dst-type LOCAL -j RETURN)
	iptables -w -t nat -F CLOUDLET 2>/dev/null || true
	iptables -w -t nat -X CLOUDLET 2>/dev/null || true
	[ "$accepted" = yes ]
}

# die_with_reason WHAT: fails with the reason why Docker does not run, if it can be found
die_with_reason() {
	if kernel_was_upgraded; then
		die "$1: $KERNEL_UPGRADED"
	fi
	die "$1. The last lines of its log: $(docker_last_words)"
}

# OpenRC refuses to start a service that is still starting.
is_no_longer_starting() { [ ! -e "/run/openrc/starting/$1" ]; }

start_docker() {
	if ! kernel_was_upgraded && ! kernel_accepts_nat_rules; then
		die "the kernel refuses Docker's firewall rules (it lacks CONFIG_NFT_COMPAT or" \
			"CONFIG_NETFILTER_XT_MATCH_ADDRTYPE); try a newer kernel for this phone"
	fi
	clear_all_links
	wait_for "$DOCKER_START_SECONDS" is_no_longer_starting docker || true
	service_do start docker || die_with_reason "Docker did not start"
	wait_for "$DOCKER_START_SECONDS" docker info || die_with_reason "Docker did not answer within $DOCKER_START_SECONDS s"
	wait_for "$REJOIN_SECONDS" docker_is_back_in_swarm || true
	echo "started Docker"
}

# Removes what a restart of Docker left over, without stopping Docker.
clear_leftovers() {
	local links
	links=$(links_left)
	[ -n "$links" ] || return 0
	# Docker may be about to move a new link.
	sleep 1
	# shellcheck disable=SC2086 # a list of names
	links=$(links_left $links)
	[ -n "$links" ] || return 0
	# shellcheck disable=SC2086 # a list of names
	clear_links $links
	echo "removed leftovers of overlay networks: $(printf '%s\n' "$links" | xargs)"
}

join_docker_group() {
	if user_in_group "$1" docker; then
		return 0
	fi
	if have usermod; then
		usermod -aG docker "$1"
	else
		addgroup "$1" docker >/dev/null
	fi
	echo "added $1 to the group docker"
}

# Only a task's shutdown, which a manager orders, removes an overlay network from a phone. If the phone leaves a swarm
# without a leader, the networks stay until Docker restarts, and block their names and addresses in the next swarm.
has_networks_of_old_swarm() {
	[ "$(docker info --format '{{.Swarm.LocalNodeState}}')" = inactive ] &&
		[ -n "$(docker network ls -q --filter scope=swarm)" ]
}

main() {
	if ! have dockerd || ! have docker; then
		install_docker
	fi
	if ! have busybox && ! install_package busybox; then
		echo "without BusyBox, forward and the lab's registry cannot use this phone"
	fi
	if ! getfattr --version >/dev/null 2>&1 && ! (install_package attr); then
		echo "without the package attr, this phone cannot restore the extended attributes in backups of cloudlet 0.11"
	fi
	if ! has_gnu_tar && ! (install_package tar); then
		echo "without the package tar, this phone cannot back up, move or restore a volume"
	fi
	load_modules
	load_package_rules
	join_docker_group "$1"
	# Also on a phone with a network cable, which has no address while the router boots after a power cut.
	await_wifi
	if booted_with_systemd; then
		refuse_requests_after_failure
		exempt_from_oomd
		find_containerd
		if [ -n "$changed" ]; then
			systemctl daemon-reload
		fi
	fi
	disable_sleep
	if ! service_is_enabled docker; then
		service_enable docker
		echo "enabled Docker at boot"
	fi
	if ! docker info >/dev/null 2>&1; then
		start_docker
	elif docker_rules_are_gone; then
		docker_restart || die_with_reason "Docker did not restart"
		wait_for "$REJOIN_SECONDS" docker_is_back_in_swarm || true
		echo "restarted Docker, because its firewall rules were missing"
	elif has_networks_of_old_swarm; then
		docker_restart || die_with_reason "Docker did not restart"
		echo "restarted Docker, because it still had networks of an old swarm"
	else
		clear_leftovers
	fi
}

main "$@"
