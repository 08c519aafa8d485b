# For watchdog.sh: restarts Docker if this phone misses what the other phones reach.
#
# A target is what the phone must reach: a service's name, a task's address, its own task by name, a network, the other
# phones, its own Docker or its published ports. A miss is a line `PHONES TARGET`, where PHONES is how many phones should
# reach the target. Each check in a row that finds a miss adds to the target's score. The highest score decides what happens.
# A miss of a probe that has never succeeded has PHONES 0: the other phones learn of it, but it gets no score.
# shellcheck shell=sh
. include/hangs.sh
. include/overlays.sh
. include/proofs.sh
. include/unannounced.sh

# Two targets that are in no network.
HUNG='its Docker'
CLOSED='its published ports'
# Among a phone's shared misses: in a network with a miss, it reaches no task of a different phone. No service has
# such a name.
SILENT=:silent

# A miss adds 1 to the score. These add more, because waiting does not mend them.
CLOSED_WEIGHT=3
LOST_NETWORK_WEIGHT=2
# From this score on, the phone exchanges the names of services.
EXCHANGE_SCORE=2
# From this score on, it restarts Docker. Five checks take about a minute, in which Docker repairs most misses itself.
RESTART_SCORE=5
# The phones that have seen no change share no misses, so a healthy phone may blame itself for a broken phone's tasks.
# While a different phone is silent, and this one is not, it restarts only from this score on.
LATE_RESTART_SCORE=15
# A busy phone makes only three checks in that minute, so it gets the rest as a bonus.
BUSY_SCORE=3
BUSY_SECONDS=60
BUSY_BONUS=2
# From this score on, nothing has helped, and the phone checks seldom.
HOPELESS_SCORE=30

# The pause before a check: without a miss, with one, and with a hopeless one.
QUIET_CHECK_SECONDS=20
MISS_CHECK_SECONDS=10
HOPELESS_CHECK_SECONDS=120
# The cheap probe does not show every miss, so the full one also runs this often.
FULL_PROBE_SECONDS=900
# While nothing changes, a check pings only so many phones. So it costs no more in a large lab.
QUIET_PEERS=4
# In a larger lab, the probes wait until two checks in a row find the same phones, but at most this long.
MEMBERSHIP_SECONDS=90

# After each restart, the pause before the next one doubles and grows by one step, until it has passed the limit.
# Each check without a miss halves it.
PAUSE_STEP_SECONDS=60
PAUSE_LIMIT_SECONDS=10800

# While the phone is healthy, a description of the networks that comes so soon shows that Docker does not hang.
QUICK_ANSWER_SECONDS=5
INSPECT_SECONDS=15
LIST_NODES_SECONDS=10
REJOIN_SECONDS=60
# After a restart, the phone keeps the lock this long, so that its tasks can start.
SETTLE_SECONDS=10
# The lock ends after this time, even if the restart hangs.
LOCK_SECONDS=300
# An entry in Docker's gossip must fit into a packet.
ENTRY_BYTES=1000

# Only one phone restarts at a time: the one with this address. ARP finds it even if Docker's gossip is broken, as in
# address conflict detection (RFC 5227). The address is reserved for examples, so no device has it.
MUTEX=198.51.100.1

# What the checks remember: the last output of the cheap probe, the failures of the full one, the misses, a line
# `SCORE TARGET` for each miss that counts, the highest first, and the score at which Docker restarts.
known_state=''
network_misses=''
misses=''
scores=''
restart_score=$RESTART_SCORE
# What the last check has found without the full probe, if the phone was healthy.
healthy_findings=''
# What `describe` has printed in this check, if it has run yet.
description=''
# The phones that the last check found.
known_peers=''
# In seconds since boot. The first one is empty unless the probes wait for a stable membership.
waiting_since=''
last_restart=0
restart_pause=0

unlock() { ip address del "$MUTEX/32" dev lo 2>/dev/null; }

# Fails if a different phone has the lock. Call unlock in either case.
lock() {
	local device
	# The address comes first, so that two phones cannot both find it free.
	ip address add "$MUTEX/32" dev lo scope link
	device=$(ip -o -4 address show to "$own_address" | awk '{ print $2; exit }')
	! busybox arping -D -f -c 4 -w 4 -I "$device" "$MUTEX" | grep -q 'reply from'
}

# majority_stays TARGET: whether the managers keep their majority while this phone restarts. Fewer than three managers
# cannot spare one, but their ports must not stay closed for good.
majority_stays() {
	local closed=0
	if [ "$(about_docker '{{.Swarm.ControlAvailable}}')" = false ]; then
		return 0
	fi
	if [ "$1" = "$CLOSED" ]; then
		closed=1
	fi
	timeout "$LIST_NODES_SECONDS" docker node ls --format '{{.ManagerStatus}}' | awk -v closed="$closed" '
		/./ { all++ }
		/Leader|Reachable/ { up++ }
		END { exit !((up - 1) * 2 > all || (closed == 1 && all && all < 3)) }'
}

# share_misses MARK: puts the mark, if any, and the targets of $misses into Docker's gossip. Prints those of all
# phones: a line for each phone, with a comma on both sides of each target.
share_misses() {
	local table='nid=cloudlet-stuck&tname=misses&unsafe'
	local targets entry
	targets=$(echo "$misses" | cut -d ' ' -f 2 | tr '\n' , | cut -c "1-$ENTRY_BYTES")
	entry="$table&key=$own_address&value=,${1:+$1,}$targets"
	ask "joinnetwork?$table" >/dev/null
	if ! ask "updateentry?$entry" | grep -q '^OK'; then
		ask "createentry?$entry" >/dev/null
	fi
	ask "gettable?$table"
}

# weight TARGET
weight() {
	case $1 in
	"$CLOSED") echo "$CLOSED_WEIGHT" ;;
	'the network '*) echo "$LOST_NETWORK_WEIGHT" ;;
	*) echo 1 ;;
	esac
}

# next_scores OTHERS: prints the new text for $scores. OTHERS has the other phones' lines of share_misses.
next_scores() {
	local phones target others before
	echo "$misses" | sort -u -k 2 | while read -r phones target; do
		case $target in
		*[!0-9.]*) others=$(echo "$1" | grep -cF ",$target,") ;;
		*) others=$(echo "$1" | grep -cF -e ",$target," -e ",$BLIND,") ;;
		esac
		# If most phones miss a target, the target is at fault.
		[ $((2 * (others + 1))) -le "${phones:-0}" ] || continue
		before=$(echo "$scores" | sed -n "s/^\([0-9]*\) $target\$/\1/p")
		echo "$((${before:-0} + $(weight "$target"))) $target"
	done | sort -rn
}

# add_miss PROBE PHONES [TARGET]: adds to $misses
add_miss() {
	local phones="$2"
	# With one phone in a network, no miss counts, and no ping can succeed.
	if [ "$phones" -gt 1 ] && ! note_failure "$1"; then
		phones=0
	fi
	if [ -n "${3-}" ]; then
		misses="${misses:+$misses
}$phones $3"
	fi
}

# probe_members ADDRESSES: misses the other phones if these have a different manager, while the gossip has only this phone
probe_members() {
	local count
	echo "$1" | grep -qvE "^$own_address(:|\$)" || return 0
	count=$(members | wc -l)
	if [ "$count" -gt 0 ]; then
		note_success members
	fi
	if [ "$count" -le 1 ]; then
		add_miss members 2 'the other phones'
	fi
}

# probe_namespaces: finds out whether the probes see Docker's networks at all
probe_namespaces() {
	if [ -n "$overlay_ids" ]; then
		note_success networks
	elif ! is_proven networks && has_hidden_overlays "$INSPECT_SECONDS"; then
		add_miss networks 2 "$BLIND"
	fi
}

# read_results RESULTS, of probe_overlay: sets $network_misses, and adds to $misses. The successes come first, because
# they make the same probe's misses count.
read_results() {
	local probe phones target
	while read -r _ probe phones _; do
		if [ "$phones" = works ]; then
			note_success "$probe"
		fi
	done <<-END
		$1
	END
	network_misses=$(echo "$1" | grep -v '^[^ ]* [^ ]* works$')
	while read -r _ probe phones target; do
		if [ -n "$probe" ]; then
			add_miss "$probe" "$phones" "$target"
		fi
	done <<-END
		$network_misses
	END
}

# is_silent PROBED: whether the cheap probe got no answer in a network that has a miss
is_silent() {
	local network
	for network in $(echo "$1" | sed -n 's/ silent$//p'); do
		if echo "$network_misses" | grep -q "^$network "; then
			return 0
		fi
	done
	return 1
}

# find_misses LINES: runs the full probe in the networks that begin these lines, and in those that had a miss.
# Sets $misses. Fails if Docker cannot be asked.
find_misses() {
	local addresses networks results extra_seconds
	addresses=$(about_docker '{{println .Swarm.NodeAddr}}{{range .Swarm.RemoteManagers}}{{println .Addr}}{{end}}')
	own_address=$(echo "$addresses" | head -n 1 | grep .) || return
	open_port || return
	networks=$(printf '%s\n' "$1" "$network_misses" | cut -d ' ' -f 1 | sort -u)
	list_healthy_tasks "$(seconds_up)" || return
	# shellcheck disable=SC2086 # a list of networks
	read_facts "$(describe "$INSPECT_SECONDS" --verbose $networks)"
	extra_seconds=$(slowness)
	find_task_namespaces $((INSPECT_SECONDS + extra_seconds))
	results=$(each_overlay probe_overlay)
	# If Docker has begun to hang during the probe, each further request would delay its restart by a minute. If its
	# owner has stopped it, the question would start it again under systemd.
	if ! docker_is_started || docker_hangs "$HUNG_SECONDS"; then
		return 1
	fi
	misses=''
	forget_failures
	probe_namespaces
	read_results "$results"
	probe_members "$addresses"
}

# score_misses EARLIER PROBED: compares $misses with those of the other phones, and sets $scores and $restart_score.
# EARLIER has the misses of the check before, and PROBED what the cheap probe printed.
score_misses() {
	local others=''
	local mark=''
	if is_silent "$2"; then
		mark=$SILENT
	fi
	# The other phones must also learn that earlier misses have ended.
	if [ -n "$misses$1" ]; then
		others=$(share_misses "$mark")
		if contains "$others" "k:\`$own_address\` -> v:\`,"; then
			note_success comparison
		else
			note_failure comparison
		fi
		others=$(echo "$others" | grep -vF "k:\`$own_address\`")
	fi
	scores=$(next_scores "$others")
	if ! is_proven comparison; then
		# All phones may miss a name or an address. Only a lost network and lost phones need no comparison.
		scores=$(echo "$scores" | grep '^[0-9]* the ')
	fi
	if [ -z "$mark" ] && echo "$others" | grep -qF ",$SILENT,"; then
		restart_score=$LATE_RESTART_SCORE
	fi
}

# with_suffix LINES NOW SPLIT. When the suffix changes, all lines count as changed.
with_suffix() { echo "$1" | sed "s/\$/ $(($2 / FULL_PROBE_SECONDS))${3:+ split}/" | sort -u; }

# needs_full_probe STATE: whether the last check missed a target, or the cheap probe now prints something else
needs_full_probe() { [ -n "$scores" ] || [ "$1" != "$known_state" ]; }

# awaits_membership NOW: whether the probes wait, because phones join or leave. Otherwise each phone would probe all
# others after each change. A miss that counts never waits.
awaits_membership() {
	local earlier="$known_peers"
	known_peers=$peers
	if [ -z "$scores" ] && [ "$known_peers" != "$earlier" ] && [ "$(echo "$known_peers" | wc -l)" -gt "$QUIET_PEERS" ]; then
		waiting_since=${waiting_since:-$1}
		if [ $(($1 - waiting_since)) -lt "$MEMBERSHIP_SECONDS" ]; then
			return 0
		fi
	fi
	waiting_since=''
	return 1
}

# probe_changes NOW PROBED SPLIT: runs the full probe where something has changed or was missed. PROBED is what the cheap
# probe printed, and SPLIT has those of the first phones that do not answer. Fails after a miss or a split.
probe_changes() {
	local earlier_misses="$misses"
	local split="$3"
	local state changed
	state=$(with_suffix "$2" "$1" "$split")
	if [ -z "$split" ] && needs_full_probe "$state"; then
		split=$(unreachable $((QUIET_PEERS + 1)))
		state=$(with_suffix "$2" "$1" "$split")
	fi
	changed=$(printf '%s\n' "$known_state" "$state" | sort | uniq -u)
	if [ -n "$scores$changed" ]; then
		if find_misses "$changed" && score_misses "$earlier_misses" "$2"; then
			known_state=$state
		else
			forget_checks
		fi
	fi
	if [ -n "$split" ]; then
		# No restart helps while the wifi fails. The phone has shared its misses all the same, because the others would
		# take its silence to mean that it reaches all targets.
		scores=''
		return 1
	fi
	[ -z "$scores" ]
}

# check_networks NOW: runs the cheap probe, and goes on unless that finds the same as the last healthy check
check_networks() {
	local split probed findings
	if [ -z "$description" ]; then
		# shellcheck disable=SC2046 # a list of networks
		description=$(describe "$INSPECT_SECONDS" $(overlays))
	fi
	read_facts "$description"
	if awaits_membership "$1"; then
		return
	fi
	split=$(unreachable 1 "$QUIET_PEERS")
	read_neighbours
	probed=$(overlay_states)
	findings="$(($1 / FULL_PROBE_SECONDS)) $split $probed"
	if [ -z "$known_state" ] || [ "$findings" != "$healthy_findings" ]; then
		healthy_findings=''
		probe_changes "$1" "$probed" "$split" || return
		healthy_findings=$findings
	fi
	restart_pause=$((restart_pause / 2))
}

forget_checks() {
	scores=''
	known_state=''
}

# miss_only TARGET: for a fault that hides all other misses
miss_only() {
	misses="2 $1"
	known_state=''
	scores=$(next_scores '')
}

# Whether Docker answers. Its command is the most expensive part of a check. So on a healthy phone, this asks for the
# $description, which the check needs anyway.
docker_answers() {
	if [ -n "$scores" ] || [ -z "$facts" ] || ! daemons_are_awake; then
		find_daemons
		! docker_hangs "$HUNG_SECONDS"
		return
	fi
	# shellcheck disable=SC2046 # a list of networks
	description=$(describe "$QUICK_ANSWER_SECONDS" $(overlays))
	[ -n "$description" ] || ! docker_hangs $((HUNG_SECONDS - QUICK_ANSWER_SECONDS))
}

# Whether Docker's firewall rules are gone, after this version of Docker has had them.
rules_are_lost() {
	if docker_rules_are_gone; then
		note_failure firewall
	else
		note_success firewall
		return 1
	fi
}

# knows_docker: fails if Docker does not tell its version. Each probe runs at once with a new version.
knows_docker() {
	local earlier="$docker_version"
	identify_docker "$dockerd_pids" || return
	if [ "$docker_version" != "$earlier" ]; then
		forget_checks
	fi
}

# check NOW: sets $scores and $restart_score
check() {
	restart_score=$RESTART_SCORE
	description=''
	# This question comes first, because systemd's socket starts a stopped Docker at any request.
	if ! docker_is_started; then
		forget_checks
	elif ! docker_answers; then
		miss_only "$HUNG"
	elif ! knows_docker; then
		forget_checks
	elif rules_are_lost; then
		miss_only "$CLOSED"
	elif take_mark leaderless; then
		# Without a leader, nobody would start the tasks again after a restart.
		forget_checks
		note_election
	else
		# The cheap probe cannot see that a task has become healthy.
		if starting_tasks_changed "$1"; then
			known_state=''
		fi
		check_networks "$1"
	fi
}

# may_restart TARGET
may_restart() {
	# A Docker that hangs has no vote among the managers anyway.
	if [ "$1" != "$HUNG" ] && ! majority_stays "$1"; then
		return 1
	fi
	service_do status docker
}

# restart_for TARGET, with the lock
restart_for() {
	local timer
	{ sleep "$LOCK_SECONDS" && unlock; } &
	timer=$!
	if [ "$1" = "$HUNG" ]; then
		# It would ignore the signal to stop.
		# shellcheck disable=SC2046 # a list of processes
		kill -KILL $(pidof dockerd)
	fi
	if restart_docker "it could not reach $1" && wait_for "$REJOIN_SECONDS" docker_is_back_in_swarm; then
		sleep "$SETTLE_SECONDS"
	fi
	kill "$timer"
	forget_checks
	last_restart=$(seconds_up)
	if [ "$restart_pause" -lt "$PAUSE_LIMIT_SECONDS" ]; then
		restart_pause=$((2 * restart_pause + PAUSE_STEP_SECONDS))
	fi
}

# repair TARGET
repair() {
	if lock && may_restart "$1"; then
		restart_for "$1"
	fi
	unlock
}

# pause_before_check SCORE
pause_before_check() {
	if [ "$1" -eq 0 ]; then
		sleep "$QUIET_CHECK_SECONDS"
	elif [ "$1" -lt "$HOPELESS_SCORE" ]; then
		sleep "$MISS_CHECK_SECONDS"
	else
		sleep "$HOPELESS_CHECK_SECONDS"
	fi
}

keep_repairing() {
	local score=0
	local missed_since=0
	local now target
	trap 'unlock; rm -f "$MARKS.unproven"; exit' TERM
	unlock
	while pause_before_check "$score"; do
		now=$(seconds_up) || break
		if [ "$score" -eq 0 ]; then
			missed_since=$now
		fi
		check "$now"
		read -r score target <<-END
			${scores:-0}
		END
		if [ "$score" -ge "$BUSY_SCORE" ] && [ $((now - missed_since)) -ge "$BUSY_SECONDS" ] && [ "$target" != "$HUNG" ]; then
			score=$((score + BUSY_BONUS))
		fi
		# survey.sh prints these two files.
		if [ "$score" -ge "$RESTART_SCORE" ]; then
			echo "unreached=$target"
		fi >"$MARKS.unreached"
		report_unproven >"$MARKS.unproven"
		if [ "$score" -ge "$restart_score" ] && [ "$now" -ge $((last_restart + restart_pause)) ]; then
			repair "$target"
		elif [ "$score" -ge "$EXCHANGE_SCORE" ] && [ "$target" != "$HUNG" ] && open_port; then
			exchange
		fi
	done
}
