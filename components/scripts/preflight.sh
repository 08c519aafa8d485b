# preflight.sh mesh|host
# Checks everything that a swarm needs from this phone, and fails with one list of all that is missing.
# shellcheck shell=sh

MIN_MEMORY_MB=400
MIN_DISK_MB=500

missing=''

lacks() {
	missing="$missing
  - $1"
}

# Tries the kernel's features instead of reading a list of modules: many phones have them built in.
has_overlay() { grep -qw overlay /proc/filesystems || modprobe overlay 2>/dev/null; }

has_link_type() {
	# An interrupted check may have left the link.
	ip link delete "clt$1" 2>/dev/null || true
	ip link add "clt$1" type "$@" 2>/dev/null && ip link delete "clt$1" 2>/dev/null
}

has_bridge_filter() { [ -e /proc/sys/net/bridge/bridge-nf-call-iptables ] || modprobe br_netfilter 2>/dev/null; }

has_ip_vs() { [ -e /proc/net/ip_vs ] || modprobe ip_vs 2>/dev/null; }

# is_off OPTION: whether the kernel's own configuration says that OPTION is off
is_off() { [ -r /proc/config.gz ] && zcat /proc/config.gz 2>/dev/null | grep -qx "# CONFIG_$1 is not set"; }

check_kernel() {
	has_overlay || lacks "the kernel has no overlay filesystem (CONFIG_OVERLAY_FS)"
	has_link_type vxlan id 42 dstport 4790 || lacks "the kernel has no VXLAN (CONFIG_VXLAN), so no overlay networks"
	has_bridge_filter || lacks "the kernel has no bridge netfilter (CONFIG_BRIDGE_NETFILTER)"
	if [ "$1" = mesh ]; then
		has_ip_vs || lacks "the kernel has no ip_vs (CONFIG_IP_VS); write cloudlet:routing: host"
	fi
	if [ -e /sys/fs/cgroup/cgroup.controllers ] && is_off CGROUP_BPF; then
		lacks "the kernel cannot start containers, because it lacks CONFIG_CGROUP_BPF"
	fi
}

main() {
	local reboot=''
	local info=''
	local memory root disk
	check_kernel "$1"
	if [ -n "$missing" ] && kernel_was_upgraded; then
		reboot=yes
		missing=''
	fi
	if [ ! -e /sys/fs/cgroup/cgroup.controllers ] && [ ! -d /sys/fs/cgroup/memory ]; then
		lacks "no cgroups are mounted at /sys/fs/cgroup"
	fi
	memory=$(($(awk '/^MemTotal:/ { print $2 }' /proc/meminfo) / 1024))
	[ "$memory" -ge "$MIN_MEMORY_MB" ] || lacks "$memory MB of memory, but it needs $MIN_MEMORY_MB"
	if pidof dockerd >/dev/null; then
		# Until engine.sh has run, systemd may never answer for a Docker that fails at each start.
		info=$(bounded "$DOCKER_START_SECONDS" docker info --format '{{.Swarm.LocalNodeState}} {{.DockerRootDir}}' \
			2>/dev/null) || info=''
	fi
	case $info in
	# A member may have a full disk, and still works.
	'active '*) ;;
	*)
		root=$(docker_root "${info#* }")
		disk=$(free_mb "$root")
		[ "$disk" -ge "$MIN_DISK_MB" ] || lacks "$disk MB free under $root, but it needs $MIN_DISK_MB"
		;;
	esac
	if [ -n "$reboot" ]; then
		die "$KERNEL_UPGRADED${missing:+. The phone also cannot join a swarm:$missing}"
	elif [ -n "$missing" ]; then
		die "this phone cannot join a swarm:$missing
A newer kernel for this phone may have the missing features."
	fi
}

main "$@"
