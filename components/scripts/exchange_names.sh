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
#
# After a power cut, Docker joins only the managers that listen already, and stops trying when it knows one of them.
# Phones can then stay in separate groups, although Swarm lists all as ready. So each phone joins the managers that
# it misses, until it has them all.
#
# If a phone boots with its clock in the past, Docker refuses its own certificate and never retries. So the phone
# restarts its Docker when the clock is right. No task runs until then.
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
# This file is there if Docker has started or lost a phone since the last check for missing managers.
changed=/run/cloudlet-exchange-names.changed

docker_log() {
	if [ -d /run/systemd/system ]; then
		journalctl --follow --lines=0 --output=cat --unit=docker
	else
		tail -n 0 -F /var/log/docker.log
	fi
}

ask() { wget -q -T 60 -O - "http://127.0.0.1:$port/$1" 2>/dev/null || curl -s -m 60 "http://127.0.0.1:$port/$1"; }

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

# join_phones LINES, each with an address
join_phones() { ask "join?members=$(printf '%s' "$1" | tr '\n' ,)"; }

# Docker retries only the addresses of its last join. So a phone that is alone must not join itself.
exchange() {
	known=$(members)
	[ "$(echo "$known" | wc -l)" -lt 2 ] || join_phones "$known"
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

# restart_docker REASON. Docker cannot make an overlay network again while the network's old link exists.
restart_docker() {
	logger -t cloudlet "$1, so Docker restarts"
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
			restart_docker 'Swarm keeps this phone down although it is connected'
			return
		fi
	done
}

about_docker() { timeout 30 docker info --format "$1" 2>/dev/null; }

# join_managers ADDRESS:PORT...: fails if one was missing. Docker waits seconds for each phone that is off, so
# an exchange does not include this.
join_managers() {
	open_port && known=$(members | grep .) || return
	missing=$(printf '%s\n' "$@" | sed 's/:[0-9]*$//' | grep -vxF "$known") || return 0
	if join_phones "$missing" | grep -q '^OK'; then
		exchange
		restart_if_stuck &
	fi
	return 1
}

# Fails while the clock is before the time at which Docker saved its certificate.
restart_if_clock_was_behind() {
	about_docker '{{.Swarm.Error}}' | grep -Eq 'not valid before|current time .* is before' || return 0
	saved=$(stat -c %Y "$(about_docker '{{.DockerRootDir}}')/swarm/certificates/swarm-node.crt") || return
	[ "$(date +%s)" -ge "$saved" ] || return
	if mkdir "$restarted-clock" 2>/dev/null; then restart_docker 'Docker started before the clock was right'; fi
}

# Fails if the next check should come soon.
check_swarm() {
	# shellcheck disable=SC2046
	set -- $(about_docker '{{.Swarm.LocalNodeState}}{{range .Swarm.RemoteManagers}} {{.Addr}}{{end}}')
	case $* in
	inactive | locked) ;;
	error) restart_if_clock_was_behind ;;
	*:*) shift && join_managers "$@" ;;
	*) return 1 ;;
	esac
}

# Docker logs each order to the flash. So the pause grows to a minute while a manager stays off, and is ten minutes
# while all is well.
keep_checking() {
	failures=0
	while :; do
		if rm "$changed" 2>/dev/null; then failures=0; fi
		if check_swarm; then
			failures=0 pause=600
		else
			failures=$((failures + 1))
			pause=$((failures < 30 ? 10 : 60))
		fi
		while sleep 10 && pause=$((pause - 10)) && [ "$pause" -gt 0 ] && [ ! -e "$changed" ]; do :; done
	done
}

# After a boot, Docker leaves and joins each network while it replaces the old tasks. A phone that misses the join
# ignores the new tasks' names until the next exchange.
exchange_while_tasks_start() {
	for _ in 1 2 3; do
		sleep 25
		if open_port; then exchange; fi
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
		*'API listen on'* | *'Initializing Libnetwork Agent'*)
			touch "$changed"
			note started
			case $line in *Libnetwork*) exchange_while_tasks_start & ;; esac
			;;
		*', left gossip cluster'*)
			touch "$changed"
			continue
			;;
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
		if members | grep -q .; then exchange_while_tasks_start & fi
	fi
	keep_checking &
	watch &
	wait
}

main "$@"
