#!/bin/sh
# Made by cloudlet. `cloudlet:engine: {exchangeNames: false}` in the lab's file removes it.
#
# Docker on each phone has a list of the services on the other phones, with their names and addresses. When a
# phone is off the wifi for some seconds, it forgets the others' services, and they forget those of this phone.
# After its return, Docker needs up to a minute to tell everybody again, and some versions of Docker 29 never do.
#
# So this program reads Docker's log, which says who was missed. If it was this phone, the program asks Docker to
# exchange the lists with all others at once. No service is restarted. Docker takes such orders at its diagnostic
# port, which only programs on this phone can reach.
#
# If a phone comes back just when its last heartbeat expires, Swarm keeps it "down" until its Docker restarts. Only
# the managers' leader can see this. So the leader puts the phone on a list, and the phone restarts its Docker. This
# stops no task, because Swarm runs none on a phone that is down.
set -u

# When a phone joins a network, Docker exchanges all lists with its members. This network is for that only, so each
# phone joins it as soon as it is in the swarm.
network=cloudlet-names
# What the log said in the last seconds; and whether somebody looks at it already.
news=/run/cloudlet-exchange-names.news
busy=/run/cloudlet-exchange-names.busy
# The leader's list has its own network, because an exchange deletes this phone's entries in the other one.
stuck='nid=cloudlet-stuck&tname=nodes&unsafe'
# A folder for each entry of that list, so that Docker restarts only once for it.
restarted=/run/cloudlet-exchange-names.restarted

docker_log() {
	if [ -d /run/systemd/system ]; then
		journalctl --follow --lines=0 --output=cat --unit=docker
	else
		tail -n 0 -F /var/log/docker.log
	fi
}

ask() { wget -q -O - "http://127.0.0.1:$port/$1" 2>/dev/null || curl -s "http://127.0.0.1:$port/$1"; }

# Docker opens the port when it reads its settings again. The signal for that would end a Docker that starts and
# does not answer yet.
open_port() {
	port=$(sed -n 's/.*"network-diagnostic-port" *: *\([0-9]*\).*/\1/p' /etc/docker/daemon.json)
	[ -n "$port" ] || return
	ask ready >/dev/null || {
		docker version >/dev/null 2>&1 || return
		kill -HUP "$(pidof dockerd)"
		sleep 1
	}
}

# The addresses of the phones that Docker reaches, and this one's.
members() { ask clusterpeers | sed -n 's/.* -> //p'; }

exchange() {
	ask "join?members=$(members | tr '\n' , | sed 's/,$//')"
	ask "leavenetwork?nid=$network"
	ask "joinnetwork?nid=$network"
} >/dev/null

# A phone that was away has suspected several others of being away, or finds nobody again, as it missed nobody.
# The others have suspected only that phone. They find it again, and leave the exchange to it.
was_away() {
	! grep -q found "$news" || grep -q started "$news" ||
		[ "$(grep -c suspected "$news")" -ge 2 ] || [ "$(members | wc -l)" -le 2 ]
}

is_down() { [ "$(docker node inspect --format '{{.Status.State}}' "$1" 2>/dev/null)" = down ]; }

# report_if_stuck NODE, which has just registered, and so should be ready.
report_if_stuck() {
	sleep 5
	is_down "$1" && open_port || return
	ask "joinnetwork?$stuck"
	entry="$stuck&key=$1-$(date +%s)"
	ask "createentry?$entry&value=down"
	for _ in 1 2 3 4 5 6 7 8 9 10; do
		sleep 3
		is_down "$1" || break
	done
	ask "deleteentry?$entry"
} >/dev/null

docker_service() {
	if [ -d /run/systemd/system ]; then systemctl "$1" docker; else rc-service docker "$1"; fi
} </dev/null >/dev/null 2>&1

# Docker cannot make an overlay network again while the network's old link exists.
restart_docker() {
	logger -t cloudlet 'Swarm keeps this phone down although it is connected, so Docker restarts'
	docker_service stop
	for link in /sys/class/net/vx-*; do ip link delete "${link##*/}" 2>/dev/null; done
	docker_service start
}

restart_if_stuck() {
	sleep 5
	ask "joinnetwork?$stuck" >/dev/null
	for _ in 1 2 3 4; do
		sleep 5
		list=$(ask "gettable?$stuck" | grep down) || continue
		node=$(docker info --format '{{.Swarm.NodeID}}' 2>/dev/null | grep .) || continue
		entry=$(printf '%s\n' "$list" | grep -o "$node-[0-9]*" | sort -r | head -n 1)
		if [ -n "$entry" ] && mkdir "$restarted-$entry" 2>/dev/null; then
			restart_docker
			return
		fi
	done
}

# The second time is for phones that came back a little later.
look() {
	mkdir "$busy" 2>/dev/null || return
	sleep 2
	if open_port && was_away; then
		exchange
		restart_if_stuck &
		sleep 3
		exchange
	fi
	rm -f "$news"
	rmdir "$busy"
}

# note WORDS: each news only once
note() { grep -qsxF "$1" "$news" || echo "$1" >>"$news"; }

watch() {
	docker_log | while read -r line; do
		case $line in
		*'memberlist: Suspect '*)
			line=${line#*Suspect }
			note "suspected ${line%% *}"
			continue
			;;
		*'"worker '*' was successfully registered"'*)
			line=${line#*\"worker }
			report_if_stuck "${line%% *}" &
			continue
			;;
		*', joined gossip cluster'*) note found ;;
		*'API listen on'* | *'Initializing Libnetwork Agent'*) note started ;;
		*'memberlist: Refuting a'*) note missed ;;
		*) continue ;;
		esac
		look &
	done
}

main() {
	# OpenRC stops only this shell, so this shell stops what it started.
	trap 'trap "" TERM; kill 0; exit 0' TERM
	rm -rf "$busy" "$news"
	if open_port; then
		exchange
		restart_if_stuck &
	fi
	watch &
	wait
}

main "$@"
