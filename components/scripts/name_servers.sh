# name_servers.sh: prints the name servers of the phone's network, if the phone uses a local resolver, as
# postmarketOS does. Containers cannot reach that resolver. Docker would give them public name servers,
# which a school's or a firm's network may block.
# shellcheck shell=sh

main() {
	if grep '^nameserver' /etc/resolv.conf 2>/dev/null | grep -qv '[[:space:]]127[.]'; then
		return
	fi
	have nmcli || return 0
	bounded 10 nmcli -g IP4.DNS device show 2>/dev/null | tr '|' ' ' | tr ' ' '\n' |
		grep -E '^[0-9]+[.][0-9.]+$' | grep -v '^127[.]' | awk '!seen[$0]++' || true
}

main "$@"
