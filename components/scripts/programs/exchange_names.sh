#!/bin/sh
# Made by cloudlet. `cloudlet:engine: {exchangeNames: false}` in the lab's file removes it.
#
# Docker on each phone has a list of the services on the other phones, with their names and addresses. When a
# phone is off the wifi for some seconds, it forgets the others' services, and they forget those of this phone.
# After its return, Docker needs up to a minute to tell everybody again, and some versions of Docker 29 never do.
#
# So this program reads Docker's log, which says who was missed. If it was this phone, the program asks Docker to
# exchange the lists with all others at once. No service is restarted.
#
# After a power cut, Docker joins only the managers that listen already, and stops trying when it knows one of them.
# Phones can then stay in separate groups, although Swarm lists all as ready. So each phone joins the managers that
# it misses, until it has them all.
set +e
. include/dockerd.sh

# What the log said in the last seconds; and whether somebody looks at it already.
news=/run/cloudlet-exchange-names.news
busy=/run/cloudlet-exchange-names.busy
# This file is there if Docker has started or lost a phone since the last check for missing managers.
changed=/run/cloudlet-exchange-names.changed

# A phone that was away has suspected several others of being away, or finds nobody again, as it missed nobody.
# The others have suspected only that phone. They find it again, and leave the exchange to it.
was_away() {
	! grep -q found "$news" || grep -q started "$news" ||
		[ "$(grep -c suspected "$news")" -ge 2 ] || [ "$(members | wc -l)" -le 2 ]
}

# join_managers ADDRESS:PORT...: fails if one was missing. Docker waits seconds for each phone that is off, so
# an exchange does not include this.
join_managers() {
	open_port && known=$(members | grep .) || return
	missing=$(printf '%s\n' "$@" | sed 's/:[0-9]*$//' | grep -vxF "$known") || return 0
	if join_phones "$missing" | grep -q '^OK'; then exchange; fi
	return 1
}

# Fails if the next check should come soon.
check_swarm() {
	# shellcheck disable=SC2046
	set -- $(about_docker '{{.Swarm.LocalNodeState}}{{range .Swarm.RemoteManagers}} {{.Addr}}{{end}}')
	case $* in
	inactive | locked | error) ;;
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

# The second time is for phones that came back a little later.
look() {
	mkdir "$busy" 2>/dev/null || return
	sleep 2
	if open_port && was_away; then
		exchange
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
		*', joined gossip cluster'*) note found ;;
		*'API listen on'* | *'Initializing Libnetwork Agent'*) touch "$changed" && note started ;;
		*', left gossip cluster'*) touch "$changed" && continue ;;
		*'memberlist: Refuting a'*) note missed ;;
		*) continue ;;
		esac
		look &
	done
}

main() {
	stop_children_at_end
	rm -rf "$busy" "$news"
	if open_port; then exchange; fi
	keep_checking &
	watch &
	wait
}

main "$@"
