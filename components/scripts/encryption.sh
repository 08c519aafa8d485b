# encryption.sh ACTION [ARGUMENTS], as root. Encrypts what the phones send each other for overlay networks, the registry
# and the proxy. phones_only.sh has installed the program that starts WireGuard at each boot.
#
# prepare: installs WireGuard and makes the phone's key; then as `report`
# report: prints `key KEY`, and `link ADDRESS KEY STAGE` for each other phone. A phone without a key prints nothing
# apply ADDRESS ADMITTED DATA_PATH_PORT PULL_PORTS PROXIED_PORTS: sets the links to those of the variable LINKS.
#   The lists have commas
# state ADDRESS ADMITTED DATA_PATH_PORT PULL_PORTS PROXIED_PORTS: prints what differs from the result of `apply`
# prove ADDRESS...: prints those that the phone does not reach through WireGuard
# remove
# shellcheck shell=sh
. include/services.sh
. include/faults.sh
. include/nft.sh
. include/wireguard.sh

KEY_FILE=$WG_DIR/private-key
NO_KEY=-
# Either end must be able to begin a handshake: WireGuard refuses that of a phone whose clock has gone back in a boot.
KEEPALIVE_SECONDS=25
START_SECONDS=10
# WireGuard repeats a lost handshake after five seconds.
PROOF_SECONDS=17
# A TCP segment of this size needs no fragments after its encryption.
SEGMENT_SIZE=1400

install_wg() {
	if have apk; then
		install_package wireguard-tools-wg
	else
		install_package wireguard-tools
	fi
}

# config <LINKS. A link that is still plain has no keepalive, because a handshake that comes before the other phone
# knows this one's key delays the next by five seconds.
config() {
	local address key stage
	printf '[Interface]\nPrivateKey = %s\nListenPort = %s\n' "$(cat "$KEY_FILE")" "$WG_PORT"
	while read -r address key stage; do
		if [ -z "$address" ] || [ "$key" = "$NO_KEY" ]; then
			continue
		fi
		printf '[Peer]\nPublicKey = %s\nEndpoint = %s:%s\nAllowedIPs = %s/32\n' "$key" "$address" "$WG_PORT" "$address"
		if [ "$stage" != plain ]; then
			printf 'PersistentKeepalive = %s\n' "$KEEPALIVE_SECONDS"
		fi
	done
}

prepare() {
	need_nft >&2
	have wg || install_wg >&2
	mkdir -p "$WG_DIR"
	chmod 700 "$WG_DIR"
	if [ ! -s "$KEY_FILE" ]; then
		put_file "$KEY_FILE" 600 "$(wg genkey)"
		sync "$KEY_FILE"
	fi
	if [ ! -s "$WG_CONFIG" ]; then
		put_file "$WG_CONFIG" 600 "$(config </dev/null)"
	fi
	if ! wg_is_up; then
		# The service starts it, because wireguard-go would end with this login.
		service_do restart cloudlet-phones-only || true
		wait_for "$START_SECONDS" wg_is_up || die "WireGuard did not start; the phone's system log has the reason"
	fi
	report
}

report() {
	[ -s "$KEY_FILE" ] || return 0
	printf 'key %s\n' "$(wg pubkey <"$KEY_FILE")"
	if [ -e "$WG_LINKS" ]; then
		sed 's/^/link /' "$WG_LINKS"
	fi
}

# addresses_at STAGES: the addresses of the links whose stage is one of these words
addresses_at() {
	printf '%s\n' "$LINKS" | awk -v stages=" $1 " '$3 && index(stages, " " $3 " ") { printf "%s, ", $1 }'
}

# nft_set NAME TYPE ELEMENTS: nft refuses an empty list of elements
nft_set() {
	printf 'set %s { type %s; flags interval; auto-merge; %s}' "$1" "$2" "${3:+"elements = { $3 }; "}"
}

# rules ADDRESS ADMITTED DATA_PATH_PORT PULL_PORTS PROXIED_PORTS: one transaction that replaces all rules.
#
# Once a phone has switched a link, it encrypts each overlay's packet whose destination is not known to take plain ones.
# So a phone that was off sends nothing readable to one that has joined meanwhile. A reply takes the way of its request.
#
# A neighbour can send packets straight to the registry's container, so that rule ignores the destination.
#
# Docker gives the packets of an `encrypted` network its own mark at the priority -150, so they keep their IPsec.
rules() {
	local switched
	switched=$(addresses_at 'switching encrypted')
	cat <<-END
		# Made by cloudlet.
		table ip $WG_TABLE
		delete table ip $WG_TABLE
		table ip $WG_TABLE {
			$(nft_set send_encrypted ipv4_addr "$switched")
			$(nft_set send_plain ipv4_addr "$(addresses_at plain)$1${2:+, $2}")
			$(nft_set refuse_plain ipv4_addr "$(addresses_at encrypted)")
			$(nft_set pull_ports inet_service "$4")
			$(nft_set ports inet_service "${4:+$4, }$5")
			chain choose {
				ct mark $WG_MARK meta mark set $WG_MARK
				ip daddr @send_encrypted tcp dport @ports ct direction original meta mark set $WG_MARK
			}
			chain output {
				type route hook output priority -160
				ip daddr @send_encrypted udp dport $3 meta mark set $WG_MARK
				${switched:+ip daddr != @send_plain udp dport $3 ct direction original meta mark set $WG_MARK}
				jump choose
			}
			chain prerouting {
				type filter hook prerouting priority -160
				iifname "$WG_INTERFACE" goto decrypted
				iifname "docker*" goto choose
				$(ipsec_rule)
				ip saddr @refuse_plain udp dport $3 drop
				ip saddr @refuse_plain tcp dport @pull_ports ct direction original drop
				ip saddr @refuse_plain ip daddr $1 tcp dport @ports ct direction original drop
			}
			chain decrypted {
				ip daddr != $1 drop
				udp dport $3 accept
				ct mark set $WG_MARK
				ct state established, related accept
				tcp dport @ports accept
				icmp type echo-request accept
				drop
			}
			chain postrouting {
				type filter hook postrouting priority 0
				meta mark $WG_MARK oifname != "$WG_INTERFACE" drop
				oifname "$WG_INTERFACE" tcp flags syn tcp option maxseg size > $SEGMENT_SIZE tcp option maxseg size set $SEGMENT_SIZE
			}
			chain source {
				type nat hook postrouting priority 98
				oifname "$WG_INTERFACE" ip saddr != $1 snat to $1
			}
		}
	END
}

# A kernel without IPsec refuses this rule, and does not need it.
ipsec_rule() {
	local rule='meta ipsec exists accept'
	if printf 'table ip %s-check { chain check { %s; }; }\n' "$WG_TABLE" "$rule" | nft -c -f - 2>/dev/null; then
		echo "$rule"
	fi
}

# firewall DATA_PATH_PORT: the rules for a firewall like postmarketOS's. open_ports.sh has those for the proxy.
firewall() {
	local accept="accept comment \"$WG_FIREWALL_MARK\""
	cat <<-END
		table inet filter {
			chain input {
				udp dport $WG_PORT $accept
				iifname "$WG_INTERFACE" udp dport $1 $accept
				iifname "$WG_INTERFACE" ip protocol icmp $accept
			}
			chain forward {
				iifname "$WG_INTERFACE" oifname "docker*" $accept
			}
		}
	END
}

firewall_is_open() { [ "$(wg_firewall_removals | grep -c .)" = "$(grep -c "$WG_FIREWALL_MARK" "$WG_FIREWALL_FILE")" ]; }

# open_firewall DATA_PATH_PORT
open_firewall() {
	# Any package that needs nftables switches postmarketOS's firewall on for the next boot.
	if firewall_drops || have apk; then
		put_file "$WG_FIREWALL_FILE" 644 "$(firewall "$1")" || true
	fi
	if firewall_drops; then
		{ wg_firewall_removals && cat "$WG_FIREWALL_FILE"; } | nft -f -
	fi
}

apply() {
	local text
	text=$(rules "$@")
	open_firewall "$3"
	put_file "$WG_CONFIG" 600 "$(printf '%s\n' "$LINKS" | config)" || true
	wg syncconf "$WG_INTERFACE" "$WG_CONFIG"
	# Before the file is written, because a file that nft refuses would keep the phone's own firewall from starting.
	printf '%s\n' "$text" | nft -f -
	# The record comes first, so that the next `up` never takes a link for plainer than a boot makes it.
	put_file "$WG_LINKS" 600 "$LINKS" || true
	put_file "$WG_RULES_FILE" 644 "$text" || true
	# A power cut must not leave an empty file of rules.
	sync "$WG_CONFIG" "$WG_LINKS" "$WG_RULES_FILE" "$WG_DIR" "${WG_RULES_FILE%/*}"
}

state() {
	if ! wg_is_up; then
		echo "WireGuard does not run"
		return
	fi
	file_fault "$WG_CONFIG" "$(printf '%s\n' "$LINKS" | config)"
	file_fault "$WG_RULES_FILE" "$(rules "$@")"
	if [ "$(wg show "$WG_INTERFACE" peers | grep -c .)" != "$(grep -c '^PublicKey' "$WG_CONFIG")" ]; then
		echo "somebody changed WireGuard's peers"
	fi
	if firewall_drops && ! firewall_is_open; then
		echo "the firewall lacks its rules for WireGuard"
	fi
}

prove() { broken_links "$PROOF_SECONDS" "$@"; }

remove() { remove_wg; }

main() { "$@"; }

main "$@"
