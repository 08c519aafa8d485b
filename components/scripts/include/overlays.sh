# For include/repair.sh: probes the overlay networks that this phone is in. The probes run in the network namespace of a
# network's load balancer. It has the same name server and bridge as the phone's tasks, and is also there while the
# tasks fail. Each printed line begins with its network's id, as short as in the name of its namespace.
# shellcheck shell=sh

INSPECT_SECONDS=15
PINGS=3

# A line for each fact: `ID network|peer|address|endpoint|name|announced VALUE`. The last two need --verbose, and
# `announced` has the endpoints that a service's name leads to. A manager also describes networks that it is not in.
# These have no containers.
# shellcheck disable=SC2016 # Docker expands it
FACTS_FORMAT='{{$id := printf "%.10s" .ID}}{{if .Containers}}{{$id}} network {{.ID}} {{.Name}}
{{range .Peers}}{{$id}} peer {{.IP}}
{{end}}{{range .Containers}}{{$id}} address {{.IPv4Address}}
{{end}}{{if not .Ingress}}{{range .Containers}}{{$id}} endpoint {{.EndpointID}} {{.Name}}
{{end}}{{range $name, $service := .Services}}{{$id}} name {{$name}}
{{range $service.Tasks}}{{$id}} announced {{.EndpointID}}
{{end}}{{end}}{{end}}{{end}}'

# The caller sets these two: what `describe` printed, and the phone's address in the swarm.
facts=''
own_address=''
# On a slow phone, the caller gives each answer so many seconds more.
extra_seconds=0

overlays() {
	local file
	for file in /run/docker/netns/[0-9]*-*; do
		if [ -e "$file" ]; then
			echo "${file##*-}"
		fi
	done
}

# describe [OPTION] NETWORK...: prints the text for $facts. It makes one request, because Docker's command starts slowly.
describe() {
	timeout "$INSPECT_SECONDS" docker network inspect -f "$FACTS_FORMAT" "$@" 2>/dev/null |
		grep -v -e '^$' -e '^[^ ]* peer [^0-9]'
}

# fact NETWORK KIND: prints these values of $facts
fact() { printf '%s\n' "$facts" | sed -n "s/^$1 $2 //p"; }

# each_overlay FUNCTION: calls FUNCTION NETWORK NAMESPACE for all networks in $facts at once. The subshell waits only
# for these calls.
each_overlay() (
	local overlay namespace
	for overlay in $(printf '%s\n' "$facts" | sed -n 's/ network .*//p'); do
		namespace=/run/docker/netns/lb_${overlay%?}
		if [ ! -e "$namespace" ]; then
			namespace=${namespace%/*}/ingress_sbox
		fi
		"$1" "$overlay" "$namespace" &
	done 2>/dev/null
	wait
)

# answers NAMESPACE ADDRESS. A task's kernel answers a ping, whatever its program does.
answers() {
	local pings=0
	until busybox nsenter "-n$1" busybox ping -c 1 -W $((1 + extra_seconds)) "$2" >/dev/null; do
		pings=$((pings + 1))
		[ "$pings" -lt "$PINGS" ] || return 1
	done
}

# resolves NAMESPACE NAME
resolves() {
	busybox nsenter "-n$1" busybox nslookup -type=a "-timeout=$((3 + extra_seconds))" "$2." 127.0.0.11 | grep -q ^Name:
}

# The addresses of the phones in $facts.
peers() { fact '[^ ]*' peer | sort -u; }

# unreachable LINES, each with a phone's address: prints those that do not answer on the wifi
unreachable() (
	local peer
	for peer in $1; do
		if ! answers /proc/self/ns/net "$peer" 2>/dev/null; then
			echo "$peer"
		fi &
	done
	wait
)

# neighbours NETWORK: prints the addresses of its tasks on other phones, as the kernel knows them
neighbours() {
	set -- /run/docker/netns/[0-9]*-"$1"
	busybox nsenter "-n$1" busybox ip -4 neigh | awk '/PERMANENT/ { print $1 }' | sort
}

# overlay_state NETWORK NAMESPACE: the cheap probe, for which Docker logs nothing. It prints lines that change if the
# network changes or breaks. It runs all day, so one answer from the first three neighbours is enough.
overlay_state() {
	local overlay="$1"
	local namespace="$2"
	local address
	# shellcheck disable=SC2046 # a list of addresses
	set -- $(neighbours "$overlay")
	echo "$overlay neighbours $*"
	for address in ${1-} ${2-} ${3-}; do
		if answers "$namespace" "$address"; then
			return 0
		fi
	done
	echo "$overlay silent"
}

# task_addresses FULL_ID: prints the addresses of all tasks in this network, as Docker's gossip has them
task_addresses() {
	ask "gettable?nid=$1&tname=overlay_peer_table&unsafe" | tr -c '0-9./' '\n' | sed -n 's|^\([0-9]*\.[0-9.]*\)/.*|\1|p'
}

# overlay_misses NETWORK NAMESPACE: the full probe, for which Docker logs several lines. It prints
# `NETWORK PHONES TARGET` for each name and address that tasks cannot use. PHONES is the number of phones in the network.
overlay_misses() {
	local overlay="$1"
	local namespace="$2"
	local network phones name address
	network=$(fact "$overlay" network)
	phones=$(fact "$overlay" peer | wc -l)
	# A Docker that takes its old identity for its successor drops itself from the network (purgeReincarnation in
	# libnetwork). With PHONES 2, the miss counts unless a different phone has it, too.
	if ! fact "$overlay" peer | grep -qxF "$own_address"; then
		echo "$overlay 2 the network ${network#* }"
	fi
	for name in $(unannounced_tasks "$overlay"); do
		echo "$overlay 2 $name"
	done
	for name in $(fact "$overlay" name); do
		if ! resolves "$namespace" "$name"; then
			echo "$overlay $phones $name"
		fi &
	done
	for address in $(task_addresses "${network% *}"); do
		if ! answers "$namespace" "$address"; then
			echo "$overlay $phones $address"
		fi &
	done
	wait
}
