# report.sh facts|log: prints what a bug report needs beyond survey.sh, and changes nothing. Without root, it prints less.
# shellcheck shell=sh
set +e

FEATURES='OVERLAY_FS|VXLAN|VETH|BRIDGE|BRIDGE_NETFILTER|IP_VS|NF_TABLES|NFT_COMPAT|CGROUP_BPF|MEMCG|XFRM_USER|INET_ESP|COMPAT'
FEATURES="$FEATURES|NETFILTER_XT_MATCH_BPF|NETFILTER_XT_MATCH_POLICY|NF_CT_NETLINK"

# show TITLE: standard input as one line
show() { printf '%s: %s\n' "$1" "$(tr -s '\n\t ' '   ')"; }

# A kernel need not publish its configuration, so this also shows what is loaded.
kernel() {
	local module
	zcat /proc/config.gz | grep -E "CONFIG_($FEATURES)[= ]" | sed 's/^# //; s/CONFIG_//; s/ is not set/=n/' | show 'kernel features'
	for module in overlay vxlan br_netfilter ip_vs nf_tables; do
		if [ -d "/sys/module/$module" ]; then
			echo "$module"
		fi
	done | show 'kernel modules'
	{ cat /sys/fs/cgroup/cgroup.controllers || ls /sys/fs/cgroup; } | show cgroups
}

programs() {
	local file name
	for file in /etc/init.d/cloudlet-* /etc/systemd/system/cloudlet-*.service; do
		[ -e "$file" ] || continue
		name=$(basename "$file" .service)
		echo "$name: runs: $(yes_or_no service_do status "$name"), at boot: $(yes_or_no service_is_enabled "$name")"
	done
}

system() {
	uname -m
	if booted_with_systemd; then
		echo systemd
	else
		echo OpenRC
	fi
}

facts() {
	local program
	system | show system
	for program in sudo doas apk apt-get nmcli nft iptables avahi-daemon; do
		command -v "$program"
	done | show tools
	show load </proc/loadavg
	kernel
	ip -o -4 address show | awk '$2 !~ /^(lo|docker|veth)/ { print $2, $4 }' | show addresses
	bounded 8 nmcli -t -f IN-USE,FREQ,RATE device wifi list --rescan no | sed -n 's/^\*://p' | show 'wifi band'
	printf '%s\n' /sys/class/power_supply/* | sed 's#.*/##' | show 'power supplies'
	cut -d ' ' -f 1-3 "$CLOUDLET_DIR/limit-charging.proof" | show 'charge switch'
	nft list tables | show 'firewall tables'
	nft list chain inet filter input | tr -d '\t' | grep -E 'accept|drop|reject' | sed 's/^/firewall rule: /'
	programs
}

# Leaves out each line that differs from an earlier one only in its time.
without_repeats() {
	awk '{
		text = $0
		sub(/^time=[^ ]*/, "", text)
		if (!seen[text]++) print
	}'
}

log() {
	if booted_with_systemd; then
		journalctl --quiet --no-pager --output=cat --unit=docker --unit='cloudlet-*' --lines=300
	else
		tail -n 300 /var/log/docker.log
	fi | grep -vE 'level=(info|debug)' | without_repeats | tail -n 15
}

main() { "$1" 2>/dev/null </dev/null || true; }

main "$@"
