# For lib.sh: restarts Docker, and checks what it needs from the kernel.
# shellcheck shell=sh

# The last lines of Docker's log, for an error.
docker_last_words() {
	if booted_with_systemd; then
		journalctl -u docker -n 8 --no-pager 2>/dev/null || true
	else
		tail -n 8 /var/log/docker.log 2>/dev/null || true
	fi
}

# links_left [LINK...]: VXLAN links in the phone's own network namespace; of LINK..., if given. Docker
# makes a link here and moves it into an overlay network at once. One that stays is left over from a
# Docker that was stopped, and Docker then fails to make the network again: "file exists".
links_left() {
	local link
	if [ $# -eq 0 ]; then
		set -- /sys/class/net/vx-*
	fi
	for link in "$@"; do
		if [ -e "/sys/class/net/${link##*/}" ]; then
			printf '%s\n' "${link##*/}"
		fi
	done
}

# clear_links LINK...
clear_links() {
	local link
	for link in "$@"; do
		ip link delete "$link" 2>/dev/null || true
	done
}

# Call it only while Docker is stopped, because Docker may be about to move a new link.
clear_all_links() {
	# shellcheck disable=SC2046 # a list of names
	clear_links $(links_left)
}

# Restarts Docker, and fails if it does not answer afterwards.
docker_restart() {
	service_do stop docker || return 1
	clear_all_links
	service_do start docker || return
	wait_for "$DOCKER_START_SECONDS" docker info
}

# Whether a newer kernel was installed since boot: then the running kernel has no modules any more.
kernel_was_upgraded() { [ ! -d "/lib/modules/$(uname -r)" ] && [ -n "$(ls /lib/modules 2>/dev/null)" ]; }
# shellcheck disable=SC2034 # preflight.sh and engine.sh print it
KERNEL_UPGRADED='the kernel was upgraded; reboot the phone'

# Prints the options that the kernel lacks for an encrypted overlay network. Fails if the kernel does not publish its
# configuration.
missing_for_encryption() {
	local present option
	[ -r /proc/config.gz ] || return
	present=$(zcat /proc/config.gz | grep -E '^CONFIG_(XFRM|INET_ESP|NETFILTER_XT_MATCH).*=[ym]$') || true
	for option in XFRM_USER INET_ESP NETFILTER_XT_MATCH_BPF NETFILTER_XT_MATCH_POLICY; do
		contains "$present" "CONFIG_$option=" || printf ' %s' "$option"
	done
}

# A manager is back when it and the others agree on who leads them.
docker_is_back_in_swarm() {
	local state
	state=$(docker info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}') || return 1
	case $state in
	'active true') docker node ls ;;
	'pending '*) return 1 ;;
	esac
}

# confirm_missing VOLUME: ends the script unless the phone lacks the volume. `inspect` also fails if Docker does.
confirm_missing() {
	local present
	present=$(docker volume ls -q) || die "Docker has not listed its volumes"
	if printf '%s\n' "$present" | grep -qxF -e "$1"; then
		die "Docker has not described the volume $1"
	fi
}
