# For include/repair.sh: probes the overlay networks that this phone is in. The pings run in the network namespace of a
# network's load balancer. It has the same bridge as the phone's tasks, and is also there while the tasks fail. Each
# printed line begins with the first ten characters of its network's id.
# shellcheck shell=sh
. include/wireguard.sh

PINGS=3
# The cheap probe runs all day, so one answer from so many neighbours in a network is enough.
QUIET_NEIGHBOURS=3
# A task with its own firewall may not reach Docker's name server, so the probe tries so many in a network.
TASKS_TO_ASK=3
# A target that stands for all addresses: the phone cannot list them. No service has such a name.
BLIND=:blind

# A line for each fact: `ID network|peer|address|endpoint|container|name|announced VALUE`. The last two need --verbose,
# and `announced` has the endpoints that a service's name leads to. The ingress network has only the first three.
# A manager also describes networks that it is not in. These have no containers.
# shellcheck disable=SC2016 # Docker expands it
FACTS_FORMAT='{{$id := printf "%.10s" .ID}}{{if .Containers}}{{$id}} network {{.ID}} {{.Name}}
{{range .Peers}}{{$id}} peer {{.IP}}
{{end}}{{range .Containers}}{{$id}} address {{.IPv4Address}}
{{end}}{{if not .Ingress}}{{range $container, $_ := .Containers}}{{$id}} endpoint {{.EndpointID}} {{.Name}}
{{$id}} container {{$container}}
{{end}}{{range $name, $service := .Services}}{{$id}} name {{$name}}
{{range $service.Tasks}}{{$id}} announced {{.EndpointID}}
{{end}}{{end}}{{end}}{{end}}'

# read_facts sets these: the last description, its facts, the networks in them, and the addresses of their phones.
known_description=''
facts=''
overlay_ids=''
peers=''
# read_neighbours sets these: what list_neighbours has printed, and the first lines of each network.
neighbours=''
first_neighbours=''
# find_task_namespaces sets this: a line `CONTAINER NAMESPACE` for each task that may look names up.
task_namespaces=''
# The caller sets the phone's address in the swarm.
own_address=''
# On a slow phone, the caller gives each answer so many seconds more.
extra_seconds=0

# A network's namespace is N-SHORT_ID, or overlay/0-ID from Docker 29.10 on.
overlays() {
	local file
	for file in /run/docker/netns/[0-9]*-* /run/docker/netns/overlay/[0-9]*-*; do
		if [ -e "$file" ]; then
			echo "${file##*-}"
		fi
	done
}

# describe SECONDS [OPTION] NETWORK...: prints the text for read_facts. It makes one request, because Docker's command
# starts slowly.
describe() {
	local seconds="$1"
	shift
	[ $# -gt 0 ] || return 0
	timeout "$seconds" docker network inspect -f "$FACTS_FORMAT" "$@" 2>/dev/null
}

# read_facts DESCRIPTION
read_facts() {
	[ "$1" != "$known_description" ] || return 0
	known_description=$1
	facts=$(printf '%s\n' "$1" | grep -v -e '^$' -e '^[^ ]* peer [^0-9]')
	overlay_ids=$(printf '%s\n' "$facts" | sed -n 's/ network .*//p')
	peers=$(fact '[^ ]*' peer | sort -u)
}

# fact NETWORK KIND: prints these values of $facts
fact() { printf '%s\n' "$facts" | sed -n "s/^$1 $2 //p"; }

# each_overlay FUNCTION: calls FUNCTION NETWORK NAMESPACE for all networks in $facts at once. Call it in a subshell,
# because it waits for all children.
each_overlay() {
	local overlay namespace
	for overlay in $overlay_ids; do
		namespace=/run/docker/netns/lb_${overlay%?}
		if [ ! -e "$namespace" ]; then
			namespace=${namespace%/*}/ingress_sbox
		fi
		"$1" "$overlay" "$namespace" &
	done 2>/dev/null
	wait
}

# answers NAMESPACE ADDRESS [INTERFACE]. An empty NAMESPACE is the phone's own. A task's kernel answers a ping, whatever its program does.
answers() {
	local pings=0
	until ${1:+busybox nsenter "-n$1"} busybox ping -c 1 -W $((1 + extra_seconds)) ${3:+-I "$3"} "$2" >/dev/null; do
		pings=$((pings + 1))
		[ "$pings" -lt "$PINGS" ] || return 1
	done
}

# look_up NAMESPACE NAME: prints `found NAME`, `unknown NAME`, or `unanswered NAME` if no name server replies
look_up() {
	case $(busybox nsenter "-n$1" busybox nslookup -type=a "-timeout=$((3 + extra_seconds))" "$2." 127.0.0.11 2>&1) in
	*Name:*) echo "found $2" ;;
	*"an't find"*) echo "unknown $2" ;;
	*) echo "unanswered $2" ;;
	esac
}

# unreachable FIRST [LAST]: prints those of $peers that do not answer on the wifi, or through WireGuard if the overlays use
# it. It tries only these places of the list. Call it in a subshell, too.
unreachable() {
	local place=0
	local peer interface
	for peer in $peers; do
		place=$((place + 1))
		if [ "$place" -lt "$1" ] || [ "$place" -gt "${2:-$place}" ]; then
			continue
		fi
		interface=''
		if sends_encrypted "$peer"; then
			interface=$WG_INTERFACE
		fi
		if ! answers '' "$peer" "$interface" 2>/dev/null; then
			echo "$peer"
		fi &
	done
	wait
}

# list_neighbours: prints `NETWORK neighbour ADDRESS` for each task on other phones, as the kernel knows them
list_neighbours() {
	local overlay word address
	for overlay in $overlay_ids; do
		set -- /run/docker/netns/overlay/[0-9]*-"$overlay"*
		if [ ! -e "$1" ]; then
			set -- /run/docker/netns/[0-9]*-"$overlay"
		fi
		# A line is: 10.20.1.3 dev vxlan0 lladdr 02:42:0a:14:01:03 PERMANENT
		for word in $(busybox nsenter "-n$1" busybox ip -4 neigh); do
			case $word in
			*.*.*.*) address=$word ;;
			PERMANENT) echo "$overlay neighbour $address" ;;
			esac
		done
	done 2>/dev/null
}

read_neighbours() {
	local earlier="$neighbours"
	neighbours=$(list_neighbours)
	if [ "$neighbours" != "$earlier" ]; then
		first_neighbours=$(echo "$neighbours" | sort | awk -v most="$QUIET_NEIGHBOURS" 'count[$1]++ < most + 0')
	fi
}

# report_silence NETWORK NAMESPACE: prints a line if none of the network's first neighbours answers
report_silence() {
	local overlay address
	while read -r overlay _ address; do
		if [ "$overlay" = "$1" ] && answers "$2" "$address"; then
			return 0
		fi
	done <<-END
		$first_neighbours
	END
	echo "$1 silent"
}

# The cheap probe, for which Docker logs nothing. It prints lines that change if a network changes or breaks.
overlay_states() {
	printf '%s\n' "$facts" "$neighbours"
	each_overlay report_silence
}

# task_addresses FULL_ID: prints the addresses of all tasks in this network, as Docker's gossip has them. The values are
# binary, and versions of Docker quote those differently, so it reads them as base64. With A, a zero, for the padding,
# they decode as one text.
task_addresses() {
	ask "gettable?nid=$1&tname=overlay_peer_table" | sed -n 's/.* v:.\([A-Za-z0-9+/=]*\).*/\1/p' | tr '=' A | base64 -d |
		tr -c '0-9./' '\n' | sed -n 's|^\([0-9]*\.[0-9.]*\)/.*|\1|p'
}

# find_task_namespaces SECONDS: sets $task_namespaces for the networks in $facts. A load balancer is among a network's
# containers, but has no id. Docker's command starts slowly, so the last answer stays while it is true.
find_task_namespaces() {
	local known=''
	local containers container namespace
	containers=$(printf '%s\n' "$facts" |
		awk -v most="$TASKS_TO_ASK" '$2 == "container" && $3 !~ /-/ && count[$1]++ < most + 0 { printf " %s", $3 }')
	while read -r container namespace; do
		if [ -e "$namespace" ]; then
			known="$known $container"
		fi
	done <<-END
		$task_namespaces
	END
	if [ -z "$containers" ] || [ "$containers" = "$known" ]; then
		return 0
	fi
	# It fails if one task has ended, and still describes the others.
	# shellcheck disable=SC2086 # a list of containers
	task_namespaces=$(timeout "$1" docker container inspect -f '{{.Id}} {{.NetworkSettings.SandboxKey}}' $containers 2>/dev/null) || true
}

# namespaces_of_tasks NETWORK
namespaces_of_tasks() {
	local container namespace
	while read -r container namespace; do
		if [ -n "$namespace" ] && contains "$facts" "$1 container $container"; then
			echo "$namespace"
		fi
	done <<-END
		$task_namespaces
	END
}

# look_up_names NAMES NAMESPACE...: prints look_up's lines for the first namespace that finds a name, or else for one
# whose name server replies
look_up_names() {
	local names="$1"
	local best=''
	local namespace name replies
	shift
	for namespace; do
		replies=$(
			for name in $names; do
				look_up "$namespace" "$name" &
			done
			wait
		)
		# A task that ends loses its networks first.
		[ -e "$namespace" ] || continue
		if contains "$replies" 'found '; then
			best=$replies
			break
		elif contains "$replies" 'unknown '; then
			best=$replies
		fi
	done
	printf '%s' "$best"
}

# probe_names NETWORK NAMESPACE PHONES. The load balancer is the last choice, for a phone whose tasks keep failing:
# it has a name server only up to Docker 29.8.
probe_names() {
	local names tasks replies reply name
	names=$(fact "$1" name)
	[ -n "$names" ] || return 0
	tasks=$(namespaces_of_tasks "$1")
	# shellcheck disable=SC2086 # a list of namespaces
	replies=$(look_up_names "$names" $tasks "$2")
	if [ -z "$replies" ] && [ -n "$tasks" ] && ! is_proven names; then
		echo "$1 names $3"
	fi
	while read -r reply name; do
		case $reply in
		found) echo "$1 names works" ;;
		?*) echo "$1 names $3 $name" ;;
		esac
	done <<-END
		$replies
	END
}

# probe_addresses NETWORK NAMESPACE PHONES FULL_ID. The ingress network's namespace has a different kind of name, so
# its pings are a probe of their own.
probe_addresses() {
	local probe=ingress
	local addresses address
	if contains "$facts" "$1 endpoint "; then
		probe=pings
	fi
	addresses=$(task_addresses "$4")
	if [ -n "$addresses" ]; then
		echo "$1 table works"
	elif ! is_proven table; then
		echo "$1 table $3 $BLIND"
	fi
	for address in $addresses; do
		if ! answers "$2" "$address"; then
			echo "$1 $probe $3 $address"
		elif ! contains "$facts" "$1 address $address/"; then
			# Only a different phone's answer shows that pings cross the network.
			echo "$1 $probe works"
		fi &
	done
	wait
}

# probe_overlay NETWORK NAMESPACE: the full probe, for which Docker logs several lines. It prints `NETWORK PROBE works`
# for each success, and `NETWORK PROBE PHONES TARGET` for each name and address that tasks cannot use. PHONES is the
# number of phones in the network. A probe that cannot run may print no target.
probe_overlay() {
	local overlay="$1"
	local namespace="$2"
	local network phones name
	network=$(fact "$overlay" network)
	phones=$(fact "$overlay" peer | wc -l)
	# A Docker that takes its old identity for its successor drops itself from the network (purgeReincarnation in
	# libnetwork). With PHONES 2, the miss counts unless a different phone has it, too.
	if fact "$overlay" peer | grep -qxF "$own_address"; then
		echo "$overlay peers works"
	else
		echo "$overlay peers 2 the network ${network#* }"
	fi
	if announces_an_endpoint "$overlay"; then
		echo "$overlay announcements works"
	fi
	for name in $(unannounced_tasks "$overlay"); do
		echo "$overlay announcements 2 $name"
	done
	probe_names "$overlay" "$namespace" "$phones" &
	probe_addresses "$overlay" "$namespace" "$phones" "${network% *}"
	wait
}

# has_hidden_overlays SECONDS: whether Docker says that this phone is in a network, although `overlays` finds none
has_hidden_overlays() {
	local listed
	listed=$(timeout "$1" docker network ls -q -f driver=overlay 2>/dev/null) || return
	# shellcheck disable=SC2086 # a list of networks
	contains "$(describe "$1" $listed)" ' network ' && [ -z "$(overlays)" ]
}
