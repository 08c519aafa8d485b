#!/bin/sh
# Made by cloudlet. `cloudlet:battery: {drainBelow: 0, drainAbove: 100}` in the lab's file removes it.
#
# drain-phones PERCENT DEGREES: if a phone's charge falls below PERCENT, or its battery is hotter than DEGREES
# Celsius, its services move to other phones until it is charged or cool again. So they do not stop with the phone.
#
# Only a manager can drain a phone. So each phone that needs it says so, and the managers' leader looks once a
# minute who does. Phones hear of each other through Docker, which passes small entries on to all phones.
set +e
. include/dockerd.sh
. include/charger.sh

# A drained phone comes back when it is so much better than at the limit.
BACK_PERCENT=20
BACK_DEGREES=10
# A phone that needs nothing says so for so many minutes, also after a start, because it may still be drained.
REPORTS=20
# The entries belong to this network, which is for them only.
NETWORK=cloudlet-drained
# The leader gives this label to a phone that it drains. It never brings back a phone that a person drained.
LABEL=cloudlet.drained

highest_charge=0
# Why this phone wants to be drained: none, hot or empty.
need=none
# This phone's id in the swarm, if it is known.
own_node=''
# look_at_swarm sets these: whether this phone leads, the phones with LABEL if it does, and the times of Raft's log.
is_leader=no
labelled=''
known_times=''

# look_at_battery PERCENT DEGREES: sets $need. Some phones always report the same low charge, and run well. So a low
# charge counts only if it has fallen.
look_at_battery() {
	local below="$1"
	local above="$2"
	local charge tenths value
	read_battery capacity
	charge=${value:-100}
	read_battery temp
	tenths=${value:-0}
	if [ "$charge" -gt "$highest_charge" ]; then
		highest_charge=$charge
	fi
	if [ "$tenths" -gt $((above * 10)) ]; then
		need=hot
	elif [ "$charge" -lt "$below" ] && [ "$charge" -lt "$highest_charge" ]; then
		need=empty
	elif [ "$need" = hot ] && [ "$tenths" -gt $(((above - BACK_DEGREES) * 10)) ]; then
		need=hot
	elif [ "$need" = empty ] && [ "$charge" -lt $((below + BACK_PERCENT)) ]; then
		need=empty
	else
		need=none
	fi
}

# Docker counts -1 entries in a network that it has not joined.
has_joined() {
	case $(ask "networkstats?nid=$NETWORK") in
	*'entries: '[0-9]*', qlen'*) return 0 ;;
	*) return 1 ;;
	esac
}

# Sets $own_node and $port. Fails if the phone is in no swarm. A phone that gets a new id has left all networks.
# Before version 29, each join makes Docker exchange all its lists with every phone. If a task stops just then, the other
# phones keep sending requests to it: https://github.com/moby/moby/issues/41896
ensure_joined() {
	if [ -n "$own_node" ] && has_joined; then
		return 0
	fi
	own_node=$(about_docker '{{.Swarm.NodeID}}')
	[ -n "$own_node" ] || return
	open_port || return
	if ! has_joined; then
		ask "joinnetwork?nid=$NETWORK" >/dev/null
	fi
	return 0
}

# Writes the entry anew each time, because phones forget the entries of a phone that is off the wifi, and Docker may
# have restarted.
report_need() {
	local entry
	ensure_joined || return
	entry="nid=$NETWORK&tname=needs&key=$own_node&value=$need&unsafe"
	case $(ask "updateentry?$entry") in
	OK*) ;;
	*) ask "createentry?$entry" ;;
	esac
} >/dev/null

# Only a manager has this socket. If Docker keeps the folder elsewhere, the phone may be one.
may_be_manager() { [ ! -d /run/docker/swarm ] || [ -e /run/docker/swarm/control.sock ]; }

# Fails if Docker cannot be asked. Its command starts slowly, so this asks only after Docker has written to Raft's log,
# which it does for each election and each change of a node.
look_at_swarm() {
	local times roles
	if ! may_be_manager; then
		is_leader=no
		return 0
	fi
	times=$(stat -c '%n %y' "$(docker_root '')"/swarm/raft/wal*/*.wal 2>/dev/null)
	if [ -n "$times" ] && [ "$times" = "$known_times" ]; then
		return 0
	fi
	known_times=''
	is_leader=no
	roles=$(docker node ls --format '{{.Self}} {{.ManagerStatus}}' 2>/dev/null) || return 1
	if contains "$roles" 'true Leader'; then
		labelled=$(docker node ls -q --filter "node.label=$LABEL") || return 1
		is_leader=yes
	fi
	known_times=$times
}

leads() { look_at_swarm && [ "$is_leader" = yes ]; }

# Prints a line for each phone: its node, state and availability, and why it is drained if the leader did that.
# The node of a failed join has no hostname, and is no phone.
phones() {
	local line="{{.ID}} {{.Status.State}} {{.Spec.Availability}} {{index .Spec.Labels \"$LABEL\"}}"
	# shellcheck disable=SC2046 # a list of nodes
	docker node inspect --format "{{if .Description.Hostname}}$line{{end}}" $(docker node ls -q) | grep .
}

# others_for CONSTRAINT NODE: whether another phone meets the constraint of a service
others_for() {
	local filter
	filter=$(printf '%s\n' "$1" | sed -n 's/^node\.labels\.\([^ =]*\) *== */node.label=\1=/p; s/^node\.role *== */role=/p')
	if [ -z "$filter" ]; then
		case $1 in
		node.hostname*==* | node.id*==*) return 1 ;;
		*) return 0 ;;
		esac
	fi
	docker node ls --filter "$filter" \
		--format '{{.ID}} {{.Status}} {{.Availability}}' | grep -v "^$2" | grep -q 'Ready Active'
}

# What a service of the phone needs there: `volume NAME`, and its constraints.
# shellcheck disable=SC2016 # Docker expands it
NEEDS_OF_SERVICE='{{if .Spec.Mode.Replicated}}{{$leaves := lower (index .Spec.Labels "cloudlet.leaves-volume")}}
{{if not (eq $leaves "true" "yes" "on" "1")}}
{{range .Spec.TaskTemplate.ContainerSpec.Mounts}}{{if eq .Type "volume"}}volume {{println .Source}}{{end}}{{end}}{{end}}
{{with .Spec.TaskTemplate.Placement}}{{range .Constraints}}{{println .}}{{end}}{{end}}{{end}}'

# can_move NODE: whether all services there can go on elsewhere, with their data
can_move() {
	local tasks services movable needs constraint volume
	tasks=$(docker node ps --filter desired-state=running --format '{{.Name}}' "$1") || return
	services=$(echo "$tasks" | sed 's/\.[^.]*$//' | sort -u)
	[ -n "$services" ] || return 0
	# A drained home hands these volumes over to their standby.
	movable=$(sh "/var/lib/cloudlet-failover/failover.sh" movable 2>/dev/null | tr '\n' ' ')
	# shellcheck disable=SC2086 # a list of services
	needs=$(docker service inspect --format "$NEEDS_OF_SERVICE" $services) || return
	printf '%s\n' "$needs" | while read -r constraint; do
		# A volume has two lines: `volume NAME`, and the constraint `node.labels.cloudlet.volume.NAME == true`.
		volume=${constraint#*volume[ .]}
		# Every phone has the versions of a folder.
		case $constraint in
		'volume '*_dir[-_]*.release) continue ;;
		esac
		if contains " $movable" " ${volume% == true} "; then
			continue
		fi
		if [ "${constraint%% *}" = volume ] || ! others_for "$constraint" "$1"; then
			exit 1
		fi
	done
}

# may_go NODE: whether the others can do without it. Only one phone at a time is drained, none while another
# one is off, and at least half of the phones go on.
may_go() {
	phones | awk -v node="$1" '
		$1 == node && $3 != "active" || $2 != "ready" || $4 != "" { no = 1 }
		$1 != node && $3 == "active" { others++ }
		END { exit no || others * 2 < NR }' || return
	can_move "$1"
}

bring_back() { docker node update --availability active --label-rm "$LABEL" "$1"; } >/dev/null

# all_are_well TABLE: whether no phone wants to be drained, and none is
all_are_well() { [ -z "$labelled" ] && ! contains "$1" "v:\`hot" && ! contains "$1" "v:\`empty"; }

look_after_others() {
	local table listed node needs drained
	leads || return 0
	ensure_joined || return 0
	# A line is: 0) k:`NODE` -> v:`hot` owner:`1f0c…`
	table=$(ask "gettable?nid=$NETWORK&tname=needs&unsafe")
	if all_are_well "$table"; then
		return 0
	fi
	listed=$(phones)
	printf '%s\n' "$table" | tr '`' ' ' | while read -r _ _ node _ _ needs _; do
		drained=$(echo "$listed" | awk -v node="$node" '$1 == node { print $4 }')
		case $needs:$drained in
		none:?*) bring_back "$node" ;;
		hot: | empty:)
			if may_go "$node"; then
				docker node update --availability drain --label-add "$LABEL=$needs" "$node" >/dev/null
			fi
			;;
		esac
	done
}

# Without this program, nobody would bring these phones back.
end() {
	local node
	if leads; then
		phones | awk '$4 != "" { print $1 }' | while read -r node; do
			bring_back "$node"
		done
	fi
	exit 0
}

main() {
	local reports_left="$REPORTS"
	trap end TERM INT
	while :; do
		# The pause comes first, because a phone that has just started is busy. Unlike sleep, wait lets a trap run at once.
		sleep 60 &
		wait $!
		allow_charging_after_kill
		look_at_battery "$1" "$2"
		if [ "$need" != none ]; then
			reports_left=$REPORTS
		fi
		if [ "$reports_left" -gt 0 ]; then
			reports_left=$((reports_left - 1))
			report_need
		fi
		look_after_others
	done
}

main "$@"
