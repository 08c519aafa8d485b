# Probes the overlay networks that this phone is in, from the namespaces of their load balancers. These have the same
# name server and bridge as the phone's tasks, and are also there while the tasks fail. Each printed line begins with
# its network's id, as short as in the name of its namespace.
# shellcheck shell=sh disable=SC2016,SC2030,SC2031,SC2046,SC2086,SC2154

# A manager also describes networks that it is not in. These have no containers.
network_facts='{{$id := printf "%.10s" .ID}}{{if .Containers}}{{$id}} network {{.ID}} {{.Name}}
{{range .Peers}}{{$id}} peer {{.IP}}
{{end}}{{range .Containers}}{{$id}} address {{.IPv4Address}}
{{end}}{{if not .Ingress}}{{range $name, $_ := .Services}}{{$id}} name {{$name}}
{{end}}{{end}}{{end}}'

overlays() { for file in /run/docker/netns/[0-9]*-*; do [ ! -e "$file" ] || echo "${file##*-}"; done; }

# describe [OPTION] NETWORK...: the text for $facts. One request, because Docker's command starts slowly.
describe() {
	timeout 15 docker network inspect -f "$network_facts" "$@" 2>/dev/null | grep -v -e '^$' -e '^[^ ]* peer [^0-9]'
}

# fact NETWORK KIND
fact() { printf '%s\n' "$facts" | sed -n "s/^$1 $2 //p"; }

# each_overlay FUNCTION: calls it for all networks in $facts at once, with $overlay and $inside.
each_overlay() (
	for overlay in $(printf '%s\n' "$facts" | sed -n 's/ network .*//p'); do
		inside=/run/docker/netns/lb_${overlay%?}
		[ -e "$inside" ] || inside=${inside%/*}/ingress_sbox
		"$1" &
	done 2>/dev/null
	wait
)

# answers NAMESPACE ADDRESS. A task's kernel answers a ping, whatever its program does.
answers() { for _ in 1 2 3; do busybox nsenter "-n$1" busybox ping -c 1 -W 1 "$2" >/dev/null && return; done; }
resolves() { busybox nsenter "-n$inside" busybox nslookup -type=a -timeout=3 "$1." 127.0.0.11 | grep -q ^Name:; }

# The phones in $facts that do not answer on the wifi.
unreachable_peers() (
	for peer in $(fact '[^ ]*' peer | sort -u); do answers /proc/self/ns/net "$peer" 2>/dev/null || echo "$peer" & done
	wait
)

# Prints lines that change if the network changes or breaks. Docker logs nothing for this. It runs all day, so one
# answer from a different phone is enough.
overlay_state() {
	set -- /run/docker/netns/[0-9]*-"$overlay"
	set -- $(busybox nsenter "-n$1" busybox ip -4 neigh | awk '/PERMANENT/ { print $1 }' | sort)
	echo "$overlay neighbours $*"
	for address in ${1-} ${2-} ${3-}; do answers "$inside" "$address" && return; done
	echo "$overlay silent"
}

# Prints `PHONES TARGET` for what tasks cannot use; PHONES are in the network. Docker logs several lines for this.
overlay_misses() {
	network=$(fact "$overlay" network) phones=$(fact "$overlay" peer | wc -l)
	# A Docker that takes its old identity for its successor drops itself (purgeReincarnation in libnetwork).
	fact "$overlay" peer | grep -qxF "$own_address" || echo "$overlay 2 the network ${network#* }"
	for name in $(fact "$overlay" name); do resolves "$name" || echo "$overlay $phones $name" & done
	for address in $(ask "gettable?nid=${network% *}&tname=overlay_peer_table&unsafe" |
		tr -c '0-9./' '\n' | sed -n 's|^\([0-9]*\.[0-9.]*\)/.*|\1|p'); do
		answers "$inside" "$address" || echo "$overlay $phones $address" &
	done
	wait
}
