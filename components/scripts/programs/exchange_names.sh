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

# What Docker's log said in the last seconds, a line for each event.
NEWS=/run/cloudlet-exchange-names.news
# This folder is there while `look` runs.
BUSY=/run/cloudlet-exchange-names.busy
# This file is there if Docker has started or lost a phone since the last check for missing managers.
CHANGED=/run/cloudlet-exchange-names.changed

# The pause between two checks for missing managers. Docker logs each order to the flash, so the pause is long while
# all is well, and grows after many failures, as while a manager stays off.
WELL_SECONDS=600
RETRY_SECONDS=10
MANY_FAILURES=30
SLOW_RETRY_SECONDS=60
# How soon a pause ends when CHANGED appears.
POLL_SECONDS=10

# Whether this phone was the one that was away; only that phone starts the exchange. Each of the others has suspected
# just one phone, and has found it again. So it was this phone if it has found nobody, has just started, or has suspected
# several phones. With only two phones, neither can tell, so both exchange.
was_away() {
	! grep -q found "$NEWS" || grep -q started "$NEWS" ||
		[ "$(grep -c suspected "$NEWS")" -ge 2 ] || [ "$(members | wc -l)" -le 2 ]
}

# join_managers ADDRESS:PORT...: fails if one was missing. Docker waits seconds for each phone that is off, so
# an exchange does not include this.
join_managers() {
	local known missing
	open_port || return
	known=$(members | grep .) || return
	missing=$(printf '%s\n' "$@" | sed 's/:[0-9]*$//' | grep -vxF "$known") || return 0
	if join_phones "$missing" | grep -q '^OK'; then
		exchange
	fi
	return 1
}

# Fails if the next check should come soon.
check_swarm() {
	# shellcheck disable=SC2046 # a state, and a list of addresses
	set -- $(about_docker '{{.Swarm.LocalNodeState}}{{range .Swarm.RemoteManagers}} {{.Addr}}{{end}}')
	case $* in
	inactive | locked | error) ;;
	*:*)
		shift
		join_managers "$@"
		;;
	*) return 1 ;;
	esac
}

# pause SECONDS: ends early if CHANGED appears
pause() {
	local left="$1"
	while sleep "$POLL_SECONDS"; do
		left=$((left - POLL_SECONDS))
		if [ "$left" -le 0 ] || [ -e "$CHANGED" ]; then
			break
		fi
	done
}

keep_checking() {
	local failures=0
	while :; do
		if rm "$CHANGED" 2>/dev/null; then
			failures=0
		fi
		if check_swarm; then
			failures=0
			pause "$WELL_SECONDS"
		else
			failures=$((failures + 1))
			if [ "$failures" -lt "$MANY_FAILURES" ]; then
				pause "$RETRY_SECONDS"
			else
				pause "$SLOW_RETRY_SECONDS"
			fi
		fi
	done
}

# Waits for the rest of the news, and then exchanges twice. The second time is for phones that came back a little later.
look() {
	sleep 2
	if open_port && was_away; then
		exchange
		sleep 3
		exchange
	fi
	rm -f "$NEWS"
	rmdir "$BUSY"
}

# note EVENT: adds it to NEWS, but only once
note() {
	local known
	while read -r known; do
		[ "$known" != "$1" ] || return 0
	done 2>/dev/null <"$NEWS"
	echo "$1" >>"$NEWS"
}

# Each phone logs a line for each other one that joins. So during a look, such a line starts no process.
watch() {
	local line
	docker_log | while read -r line; do
		case $line in
		*'memberlist: Suspect '*)
			line=${line#*Suspect }
			note "suspected ${line%% *}"
			continue
			;;
		*', joined gossip cluster'*) note found ;;
		*'API listen on'* | *'Initializing Libnetwork Agent'*)
			touch "$CHANGED"
			note started
			;;
		*', left gossip cluster'*)
			touch "$CHANGED"
			continue
			;;
		*'memberlist: Refuting a'*) note missed ;;
		*) continue ;;
		esac
		if [ ! -d "$BUSY" ] && mkdir "$BUSY"; then
			look &
		fi
	done
}

main() {
	stop_children_at_end
	rm -rf "$BUSY" "$NEWS"
	if open_port; then
		exchange
	fi
	keep_checking &
	watch &
	wait
}

main "$@"
