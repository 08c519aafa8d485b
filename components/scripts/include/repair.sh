# For watchdog.sh: restarts Docker if this phone misses what the other phones reach.
# shellcheck shell=sh disable=SC2046,SC2154
. include/overlays.sh

# The phone with this address may restart. ARP finds it even if Docker's gossip is broken, as in address conflict
# detection (RFC 5227). The address is reserved for examples, so no device has it.
MUTEX=198.51.100.1
HUNG='its Docker' CLOSED='its published ports'

seconds_up() { cut -d . -f 1 /proc/uptime; }
unlock() { ip address del "$MUTEX/32" dev lo 2>/dev/null; }

# The address comes first, so that two phones cannot both find it free.
lock() {
	ip address add "$MUTEX/32" dev lo scope link
	device=$(ip -o -4 address show to "$own_address" | awk '{ print $2; exit }')
	! busybox arping -D -f -c 4 -w 4 -I "$device" "$MUTEX" | grep -q 'reply from'
}

# majority_stays TARGET. Fewer than three managers cannot spare one, but their ports must not stay closed for good.
majority_stays() {
	[ "$(about_docker '{{.Swarm.ControlAvailable}}')" = false ] ||
		timeout 10 docker node ls --format '{{.ManagerStatus}}' |
		awk -v closed="$([ "$1" != "$CLOSED" ] || echo 1)" '/./ { all++ } /Leader|Reachable/ { up++ }
			END { exit !((up - 1) * 2 > all || (closed && all && all < 3)) }'
}

# Puts this phone's misses into the gossip, where an entry must fit into a packet. Prints those of the other phones.
share_misses() {
	table='nid=cloudlet-stuck&tname=misses&unsafe'
	entry="$table&key=$own_address&value=,$(echo "$misses" | cut -d ' ' -f 2 | tr '\n' , | cut -c 1-1000)"
	ask "joinnetwork?$table" >/dev/null
	ask "updateentry?$entry" | grep -q '^OK' || ask "createentry?$entry" >/dev/null
	ask "gettable?$table" | grep -vF "k:\`$own_address\`"
}

# count_misses OTHERS: prints `CHECKS TARGET`, the oldest first. If most phones miss a target, the target is at fault.
count_misses() {
	echo "$misses" | sort -u -k 2 | while read -r phones target; do
		[ "$((2 * ($(echo "$1" | grep -cF ",$target,") + 1)))" -le "${phones:-0}" ] || continue
		case $target in "$CLOSED") weight=3 ;; 'the network '*) weight=2 ;; *) weight=1 ;; esac # waiting mends neither
		echo "$(($(echo "$counts" | sed -n "s/^\([0-9]*\) $target\$/\1/p") + weight)) $target"
	done | sort -rn
}

# find_misses LINES: probes the networks that begin these lines, and those that had a miss.
find_misses() {
	addresses=$(about_docker '{{println .Swarm.NodeAddr}}{{range .Swarm.RemoteManagers}}{{println .Addr}}{{end}}')
	own_address=$(echo "$addresses" | head -n 1 | grep .) && open_port || return
	facts=$(describe --verbose $(printf '%s\n' "$1" "$found" | cut -d ' ' -f 1 | sort -u))
	found=$(each_overlay overlay_misses)
	shared=$misses misses=$(
		echo "$found" | sed -n 's/^[^ ]* //p'
		echo "$addresses" | grep -qvE "^$own_address(:|\$)" && [ "$(members | wc -l)" -le 1 ] && echo '2 the other phones'
	)
	counts=$(count_misses "$([ -z "$misses$shared" ] || share_misses)")
}

# Sets $counts. No restart helps while the wifi fails, and without a leader nobody would start the tasks again.
check() {
	if ! service_do status docker; then # first, because systemd's socket starts a stopped Docker at any request
		counts='' known=''
	elif ! timeout 15 docker version >/dev/null 2>&1; then
		misses="2 $HUNG" known=''
		counts=$(count_misses '')
	elif docker_rules_are_gone; then
		misses="2 $CLOSED" known=''
		counts=$(count_misses '')
	elif rm "$marks.leaderless" 2>/dev/null; then
		counts='' known=''
	else
		facts=$(describe $(overlays))
		split=$(unreachable_peers)
		# Not every miss changes the state, so all of it also counts as changed four times an hour.
		state=$({ echo "$facts" && each_overlay overlay_state; } | sed "s/\$/ $((now / 900))${split:+ split}/" | sort -u)
		changed=$(printf '%s\n' "$known" "$state" | sort | uniq -u)
		[ -z "$counts$changed" ] || { find_misses "$changed" && known=$state; } || counts=''
		[ -n "$counts$split" ] || pause=$((pause / 2))
		# A phone that is split off still shares its misses, because silence would say that it reaches all targets.
		[ -z "$split" ] || counts=''
	fi
}

# repair TARGET. A Docker that hangs has no vote among the managers, and ignores the signal to stop.
repair() {
	if lock && { [ "$1" = "$HUNG" ] || majority_stays "$1"; } && service_do status docker; then
		{ sleep 300 && unlock; } & # in case the restart hangs
		lease=$!
		[ "$1" != "$HUNG" ] || kill -KILL $(pidof dockerd)
		restart_docker "it could not reach $1" && wait_for 60 docker_is_back_in_swarm && sleep 10
		kill "$lease"
		counts='' known='' restarted=$(seconds_up) pause=$((pause < 10800 ? 2 * pause + 60 : pause))
	fi
	unlock
}

# Five checks take about a minute, in which Docker repairs most misses itself. A busy phone makes only three.
keep_repairing() {
	trap 'unlock; exit' TERM
	unlock
	own_address='' found='' misses='' counts='' known='' checks=0 since=0 restarted=0 pause=0
	while sleep "$((checks == 0 ? 20 : checks < 30 ? 10 : 120))" && now=$(seconds_up); do
		[ "$checks" -gt 0 ] || since=$now
		check
		oldest=$(echo "${counts:-0 }" | head -n 1)
		checks=${oldest%% *} target=${oldest#* }
		if [ "$checks" -ge 3 ] && [ "$((now - since))" -ge 60 ] && [ "$target" != "$HUNG" ]; then checks=$((checks + 2)); fi
		if [ "$checks" -ge 5 ]; then echo "unreached=$target"; fi >"$marks.unreached"
		if [ "$checks" -ge 5 ] && [ "$now" -ge "$((restarted + pause))" ]; then
			repair "$target"
		elif [ "$checks" -ge 2 ] && [ "$target" != "$HUNG" ]; then
			open_port && exchange
		fi
	done
}
