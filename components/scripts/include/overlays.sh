# Probes the overlay networks that this phone is in, from the namespaces of their load balancers. These have the same
# name server and bridge as the phone's tasks, and are also there while the tasks fail.
# shellcheck shell=sh disable=SC2016,SC2030,SC2031,SC2154

# A manager also describes networks that it is not in. These have no containers.
network_facts='{{if .Containers}}network {{.ID}} {{.Name}}{{println}}{{range .Peers}}peer {{.IP}}
{{end}}{{range .Containers}}address {{.IPv4Address}}
{{end}}{{if not .Ingress}}{{range $name, $_ := .Services}}name {{$name}}
{{end}}{{end}}{{end}}'

# each_overlay FUNCTION [OPTION]: calls FUNCTION for all networks at once, with $overlay, $inside and $facts.
each_overlay() (
	for overlay in /run/docker/netns/[0-9]*-*; do
		inside=${overlay%/*}/lb_$(printf %.9s "${overlay##*-}")
		[ -e "$inside" ] || inside=${overlay%/*}/ingress_sbox
		[ -e "$overlay" ] && facts=$(timeout 10 docker network inspect ${2+"$2"} -f "$network_facts" "${overlay##*-}" |
			grep -v -e '^$' -e '^peer [^0-9]') && "$1" &
	done 2>/dev/null
	wait
)

fact() { printf '%s\n' "$facts" | sed -n "s/^$1 \([^/]*\).*/\1/p"; }

# answers NAMESPACE ADDRESS. A task's kernel answers a ping, whatever its program does.
answers() { for _ in 1 2 3; do busybox nsenter "-n$1" busybox ping -c 1 -W 1 "$2" >/dev/null && return; done; }
resolves() { busybox nsenter "-n$inside" busybox nslookup -type=a -timeout=3 "$1." 127.0.0.11 | grep -q ^Name:; }

# Prints lines that change if the network changes or breaks. Docker logs nothing for this.
overlay_state() {
	neighbours=$(busybox nsenter "-n$overlay" busybox ip -4 neigh | awk '/PERMANENT/ { print $1 }')
	printf '%s\n' "$facts" "$neighbours"
	for peer in $(fact peer); do answers /proc/self/ns/net "$peer" || echo "unreachable $peer" & done
	for address in $(fact address) $neighbours; do answers "$inside" "$address" || echo "silent $address" & done
	wait
}

# Prints `PHONES TARGET` for what tasks cannot use; PHONES are in the network. Docker logs several lines for this.
overlay_misses() {
	network=$(fact network) phones=$(fact peer | wc -l)
	# A Docker that takes its old identity for its successor drops itself (purgeReincarnation in libnetwork).
	fact peer | grep -qxF "$own_address" || echo "2 the network ${network#* }"
	for name in $(fact name); do resolves "$name" || echo "$phones $name" & done
	for address in $(ask "gettable?nid=${network% *}&tname=overlay_peer_table&unsafe" |
		tr -c '0-9./' '\n' | sed -n 's|^\([0-9]*\.[0-9.]*\)/.*|\1|p'); do
		answers "$inside" "$address" || echo "$phones $address" &
	done
	wait
}
