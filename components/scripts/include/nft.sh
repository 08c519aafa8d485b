# The command nft, for rules that belong to no firewall.
# shellcheck shell=sh

# postmarketOS's package switches its firewall on for the next boot, and that firewall would close the swarm's ports.
need_nft() {
	if have nft; then
		return
	fi
	install_package nftables
	if service_is_enabled nftables; then
		service_disable nftables
	fi
}

# share_dns_port.sh deletes its rules itself, unless it is killed.
remove_dns_rules() {
	if have nft; then
		nft delete table ip cloudlet-dns 2>/dev/null || true
	fi
}
