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

# The phone comes back when it is so much better than at the limit.
charge_back=20 cooler=10
# The entries belong to this network, which is for them only.
network=cloudlet-drained
# The leader marks the phones that it drained, and lets others be that a person drained.
mark=cloudlet.drained

# figure FILE: the number in the battery's FILE, or nothing
figure() {
	for battery in /sys/class/power_supply/*; do
		if [ "$(cat "$battery/type" 2>/dev/null)" = Battery ]; then
			cat "$battery/$1" 2>/dev/null
			return
		fi
	done
}

# Some phones always report the same low charge, and run well. So a low charge counts only if it falls.
look_at_battery() {
	charge=$(figure capacity) tenths=$(figure temp)
	charge=${charge:-100} tenths=${tenths:-0}
	[ "$charge" -le "$highest" ] || highest=$charge
	if [ "$tenths" -gt $((above * 10)) ]; then
		need=hot
	elif [ "$charge" -lt "$below" ] && [ "$charge" -lt "$highest" ]; then
		need=empty
	elif [ "$need" = hot ] && [ "$tenths" -gt $(((above - cooler) * 10)) ]; then
		:
	elif [ "$need" = empty ] && [ "$charge" -lt $((below + charge_back)) ]; then
		:
	else
		need=none
	fi
}

# Each time anew, because phones forget the entries of one that is off the wifi, and Docker may have restarted.
report_need() {
	node=$(about_docker '{{.Swarm.NodeID}}')
	[ -n "$node" ] && open_port || return
	entry="nid=$network&tname=needs&key=$node&value=$need&unsafe"
	ask "joinnetwork?nid=$network"
	ask "updateentry?$entry" | grep -q '^OK' || ask "createentry?$entry"
} >/dev/null

leads() { docker node ls --format '{{.Self}} {{.ManagerStatus}}' 2>/dev/null | grep -qx 'true Leader'; }

# Prints a line for each phone: its node, state and availability, and why it is drained if the leader did that.
phones() {
	# shellcheck disable=SC2046
	docker node inspect --format "{{.ID}} {{.Status.State}} {{.Spec.Availability}} {{index .Spec.Labels \"$mark\"}}" \
		$(docker node ls -q)
}

# others_for CONSTRAINT NODE: whether another phone meets the constraint of a service
others_for() {
	filter=$(printf '%s\n' "$1" | sed -n 's/^node\.labels\.\([^ =]*\) *== */node.label=\1=/p; s/^node\.role *== */role=/p')
	if [ -z "$filter" ]; then
		case $1 in node.hostname*==* | node.id*==*) return 1 ;; *) return 0 ;; esac
	fi
	docker node ls --filter "$filter" \
		--format '{{.ID}} {{.Status}} {{.Availability}}' | grep -v "^$2" | grep -q 'Ready Active'
}

# What a service of the phone needs there: `volume NAME`, and its constraints.
# shellcheck disable=SC2016
needs_of_service='{{if .Spec.Mode.Replicated}}{{$leaves := lower (index .Spec.Labels "cloudlet.leaves-volume")}}
{{if not (eq $leaves "true" "yes" "on" "1")}}
{{range .Spec.TaskTemplate.ContainerSpec.Mounts}}{{if eq .Type "volume"}}volume {{println .Source}}{{end}}{{end}}{{end}}
{{with .Spec.TaskTemplate.Placement}}{{range .Constraints}}{{println .}}{{end}}{{end}}{{end}}'

# can_move NODE: whether all services there can go on elsewhere, with their data
can_move() {
	services=$(docker node ps --filter desired-state=running --format '{{.Name}}' "$1" | sed 's/\.[^.]*$//' | sort -u)
	[ -n "$services" ] || return 0
	# A drained home hands these volumes over to their standby.
	movable=$(sh "/var/lib/cloudlet-failover/failover.sh" movable 2>/dev/null | tr '\n' ' ')
	# shellcheck disable=SC2086
	docker service inspect --format "$needs_of_service" $services | while read -r constraint; do
		volume=${constraint#*volume[ .]}
		case " $movable" in *" ${volume% == true} "*) continue ;; esac
		[ "${constraint%% *}" != volume ] && others_for "$constraint" "$1" || exit 1
	done
}

# may_go NODE: whether the others can do without it. Only one phone at a time is drained, none while another
# one is off, and at least half of the phones go on.
may_go() {
	phones | awk -v node="$1" '
		$1 == node && $3 != "active" || $2 != "ready" || $4 != "" { no = 1 }
		$1 != node && $3 == "active" { others++ }
		END { exit no || others * 2 < NR }' && can_move "$1"
}

bring_back() { docker node update --availability active --label-rm "$mark" "$1"; } >/dev/null

look_after_others() {
	leads && open_port || return 0
	ask "joinnetwork?nid=$network" >/dev/null
	# A line is: 0) k:`NODE` -> v:`hot` owner:`1f0c…`
	ask "gettable?nid=$network&tname=needs&unsafe" | tr '`' ' ' | while read -r _ _ node _ _ needs _; do
		drained=$(phones | awk -v node="$node" '$1 == node { print $4 }')
		case $needs:$drained in
		none:?*) bring_back "$node" ;;
		hot: | empty:)
			if may_go "$node"; then
				docker node update --availability drain --label-add "$mark=$needs" "$node" >/dev/null
			fi
			;;
		esac
	done
}

# Without this program, nobody would bring these phones back.
end() {
	if leads; then
		phones | awk '$4 != "" { print $1 }' | while read -r node; do bring_back "$node"; done
	fi
	exit 0
}

main() {
	below=$1 above=$2
	trap end TERM INT
	# After a start, the phone may still be drained from before. So it reports for a while that it needs nothing.
	highest=0 need=none reports=20
	while :; do
		# First of all, because a phone that has just started is busy.
		sleep 60 &
		wait $!
		look_at_battery
		[ "$need" = none ] || reports=20
		if [ "$reports" -gt 0 ]; then
			reports=$((reports - 1))
			report_need
		fi
		look_after_others
	done
}

main "$@"
