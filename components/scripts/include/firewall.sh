# Opens a firewall like postmarketOS's for one more protocol, now and at each boot. A MARK must not begin with
# "cloudlet-", because network.sh deletes such rules as its own.
# shellcheck shell=sh

# interface_with ADDRESS
interface_with() {
	ip -o -4 address show | awk -v own="$1" '{ sub("/.*", "", $4) } $4 == own { print $2; exit }' | grep . ||
		die "the phone does not have its address $1"
}

# open_firewall FILE MARK INTERFACE MATCH
open_firewall() {
	local rule="table inet filter {
	chain input {
		iifname \"$3\" $4 accept comment \"$2\"
	}
}"
	if ! firewall_drops; then
		# Any package that needs nftables switches postmarketOS's firewall on for the next boot.
		if have apk; then
			put_file "$1" 644 "$rule" || true
		fi
	elif put_file "$1" 644 "$rule" || firewall_lacks "$2"; then
		{ firewall_rules "$2" && cat "$1"; } | nft -f -
	fi
}

# close_firewall FILE MARK
close_firewall() {
	if firewall_drops; then
		firewall_rules "$2" | nft -f -
	fi
	rm -f "$1"
}

firewall_lacks() { firewall_drops && [ -z "$(firewall_rules "$1")" ]; }

# firewall_rules MARK: commands for nft that delete these rules
firewall_rules() {
	nft -a list chain inet filter input 2>/dev/null |
		sed -n "s/.*comment \"$1\".*# handle \([0-9]*\).*/delete rule inet filter input handle \1/p"
}
