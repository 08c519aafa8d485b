#!/bin/sh
# Made by cloudlet. `cloudlet:engine: {watchdog: false}` in the lab's file removes it.
#
# If this phone's tasks cannot find or reach what the other phones can, the phone exchanges the names of services. If
# that does not help, it restarts its Docker. It also does so if Docker hangs, or if a restart of the firewall has
# deleted Docker's rules, which closes all published ports. /var/lib/cloudlet/repairs lists all restarts.
# A probe counts only after it has succeeded with this version of Docker. /var/lib/cloudlet/probes lists those.
#
# If a phone comes back just when its last heartbeat expires, Swarm keeps it "down", without tasks. Only the managers'
# leader can see this. So the leader puts the phone on a list, and the phone restarts its Docker.
#
# If a phone boots with its clock in the past, Docker refuses its own certificate and never retries. So the phone
# restarts its Docker when the clock is right. No task runs until then.
#
# If one handshake with the router breaks, NetworkManager takes the wifi's password for wrong, and never retries. So
# a phone that is on no wifi makes NetworkManager try again.
#
# Docker's load balancers forget a connection that is idle, or that a wifi drop interrupts. So the phone lets them
# continue such a connection.
set +e
. include/dockerd.sh
. include/repair.sh

# The table in Docker's gossip where the leader lists the phones that Swarm keeps down.
STUCK='nid=cloudlet-stuck&tname=nodes&unsafe'
# `watch` reads Docker's log, and tells the other loops what it saw through files with these endings:
#   .registers    the phone registers with the managers anew, so it may get on the list
#   .new          the phone is in no swarm yet. Swarm cannot keep it down at its first registration
#   .join         the phone may have missed entries of the list, so it must join the list's network again
#   .leaderless   the phone has lost its session with the managers
MARKS=/run/cloudlet-watchdog
# The leader waits this long before it lists a phone. It then looks so many times whether the phone is back.
READY_SECONDS=5
LOOKS_WHILE_LISTED=10
# A phone reads the list so many times after it has registered.
READS_OF_LIST=6

# take_mark ENDING: fails if the mark is not there
take_mark() { [ -e "$MARKS.$1" ] && rm "$MARKS.$1"; }

is_down() { [ "$(docker node inspect --format '{{.Status.State}}' "$1" 2>/dev/null)" = down ]; }

# report_if_stuck NODE, which has just registered, and so should be ready.
report_if_stuck() {
	local entry
	sleep "$READY_SECONDS"
	is_down "$1" || return
	open_port || return
	ask "joinnetwork?$STUCK"
	entry="$STUCK&key=$1-$(date +%s)"
	ask "createentry?$entry&value=down"
	for _ in $(seq "$LOOKS_WHILE_LISTED"); do
		sleep 3
		is_down "$1" || break
	done
	ask "deleteentry?$entry"
} >/dev/null

# restart_docker REASON. survey.sh prints the file as it is.
restart_docker() {
	logger -t cloudlet "Docker restarts, because $1"
	echo "repair_$(date +%s)=$1" >>"$CLOUDLET_DIR/repairs"
	docker_restart
}

# restart_once KEY REASON
restart_once() {
	if mkdir "$MARKS.restarted-$1" 2>/dev/null; then
		restart_docker "$2"
	fi
}

restart_if_stuck() {
	local list node entry
	if [ -e "$MARKS.join" ] && open_port && rm "$MARKS.join"; then
		ask "joinnetwork?$STUCK" >/dev/null
	fi
	list=$(ask "gettable?$STUCK" | grep down) || return
	node=$(about_docker '{{.Swarm.NodeID}}' | grep .) || return
	entry=$(printf '%s\n' "$list" | grep -o "$node-[0-9]*" | sort -r | head -n 1)
	if [ -n "$entry" ]; then
		restart_once "$entry" 'Swarm kept it down although it was connected'
	fi
}

restart_if_clock_was_behind() {
	local saved
	while sleep 10 && about_docker '{{.Swarm.Error}}' | grep -Eq 'not valid before|current time .* is before'; do
		saved=$(stat -c %Y "$(about_docker '{{.DockerRootDir}}')/swarm/certificates/swarm-node.crt" | unwrap_times)
		if [ "$(date +%s)" -ge "$saved" ] && restart_once clock 'Docker started before the clock was right'; then
			return 0
		fi
	done
}

watch() {
	local line
	docker_log | while read -r line; do
		case $line in
		*'"worker '*' was successfully registered"'*)
			line=${line#*\"worker }
			report_if_stuck "${line%% *}" &
			;;
		*'API listen on'*) restart_if_clock_was_behind & ;;
		*'agent: session failed'*) touch "$MARKS.join" "$MARKS.registers" "$MARKS.leaderless" ;;
		*'Initializing Libnetwork Agent'*)
			touch "$MARKS.join"
			take_mark new || touch "$MARKS.registers"
			;;
		*'memberlist: Refuting a'*) touch "$MARKS.join" "$MARKS.registers" ;;
		# Each phone logs this for each other one, so it starts no process.
		*', joined gossip cluster'*) true >"$MARKS.join" ;;
		esac
	done
}

# Docker logs each order to the flash. So the phone reads the list only for a minute after it has registered.
keep_checking() {
	local reads_left=0
	while sleep 10; do
		if take_mark registers; then
			reads_left=$READS_OF_LIST
		fi
		if [ "$reads_left" -gt 0 ]; then
			reads_left=$((reads_left - 1))
			restart_if_stuck
		fi
	done
}

# has_default_route DEVICE
has_default_route() {
	local device destination
	while read -r device destination _; do
		if [ "$device $destination" = "$1 00000000" ]; then
			return 0
		fi
	done </proc/net/route
	return 1
} 2>/dev/null

# NetworkManager retries when a new agent for passwords registers. nmcli answers with the saved password, and prints
# it, so its output must reach no log.
keep_retrying_wifi() {
	local found=''
	while sleep 30; do
		# A device loses its routes with its profile, and nmcli starts slowly.
		if has_default_route "${found%% *}"; then
			continue
		fi
		found=$(wifi_device)
		case $found in
		# A device without a profile.
		*' ') timeout 10 nmcli agent secret </dev/null >/dev/null 2>&1 ;;
		esac
	done
}

# continue_connections NAMESPACE: lets this load balancer (IPVS) continue a TCP connection that it has forgotten. With
# sloppy_tcp, the client's next packet makes the connection's entry anew. Until then, two rules drop packets that would
# do harm, and both sides repeat them:
#   INPUT     the server's packets, which Docker does not mark, would get a reset
#   FORWARD   while the virtual IP is missing, the client's packets would leave a wrong entry in conntrack
continue_connections() {
	local rule
	for rule in 'INPUT -m mark --mark 0' 'FORWARD -m conntrack --ctstate NEW'; do
		rule="$rule -p tcp ! --syn -j DROP"
		nsenter "-n$1" sh -c "iptables -w -C $rule || iptables -w -A $rule" || return
	done
	nsenter "-n$1" sh -c 'cd /proc/sys/net/ipv4/vs && echo 1 >sloppy_tcp && echo 1 >expire_nodest_conn'
}

# have_same_time FILE FILE
# shellcheck disable=SC3013 # BusyBox and dash have both operators
have_same_time() { [ -e "$2" ] && [ ! "$1" -nt "$2" ] && [ ! "$1" -ot "$2" ]; }

# Docker makes a network's namespace anew when the phone gets its first task in that network. So each namespace that is
# set has a mark with its time.
keep_connections() {
	local namespace mark
	rm -f "$MARKS".balancer-*
	while sleep 5; do
		[ -e /proc/net/ip_vs ] || continue
		for namespace in /run/docker/netns/lb_* /run/docker/netns/ingress_sbox; do
			mark=$MARKS.balancer-${namespace##*/}
			if [ ! -e "$namespace" ] || have_same_time "$namespace" "$mark"; then
				continue
			fi
			touch -r "$namespace" "$mark"
			continue_connections "$namespace" || rm -f "$mark"
		done 2>/dev/null
	done
}

# Docker makes this folder at its first start. Without it, the data may be in an unknown place, or not mounted yet.
has_never_joined() {
	local folder
	folder=$(docker_root '')/swarm
	[ -d "$folder" ] && [ ! -e "$folder/certificates/swarm-node.crt" ]
}

# A new phone does not read the list: it would join the list's network again after each other new phone, and Docker then
# exchanges its tables with all phones.
set_first_marks() {
	touch "$MARKS.join"
	if has_never_joined; then
		touch "$MARKS.new"
	else
		rm -f "$MARKS.new"
		touch "$MARKS.registers"
	fi
}

main() {
	stop_children_at_end
	set_first_marks
	restart_if_clock_was_behind &
	keep_connections &
	keep_repairing &
	keep_retrying_wifi &
	keep_checking &
	watch &
	wait
}

main "$@"
