# The rules of phones_only.sh on a phone. It needs include/services.sh and include/wireguard.sh.
# shellcheck shell=sh

RULES_TABLE=cloudlet-phones
# A firewall like postmarketOS's loads this folder, so its restart leaves no gap.
RULES_FILE=/etc/nftables.d/59_cloudlet-phones.nft

remove_rules() {
	rm -f "$RULES_FILE"
	if have nft; then
		nft delete table inet "$RULES_TABLE" 2>/dev/null || true
		nft delete table ip "$RULES_TABLE" 2>/dev/null || true
	fi
}

remove_phones_only() {
	remove_program phones-only
	remove_rules
	remove_wg
}
