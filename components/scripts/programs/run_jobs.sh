#!/bin/sh
# Made by cloudlet. It goes when no service of the lab has x-cloudlet-schedule.
#
# run-jobs: once a minute, the managers' leader starts the scheduled jobs that are due. The services' labels say
# when a job is due and when it ran last, so a new leader goes on where the old one stopped.
set +e

# components/services/jobs.py explains these labels.
TIMETABLE_LABEL=cloudlet.schedule.timetable
ZONE_LABEL=cloudlet.schedule.timezone
GUARDED_LABEL=cloudlet.schedule.guarded
TIMEOUT_LABEL=cloudlet.schedule.timeout
NEEDS_LABEL=cloudlet.schedule.needs
RESULTS_LABEL=cloudlet.schedule.results
RUN_LABEL=cloudlet.run
KEPT_RESULTS=10
HOLD=drained-by-cloudlet
DOCKER_SECONDS=20
RETRY_SECONDS=10
# A longer update of a dependency may never end, so jobs stop waiting for it.
UPDATE_SECONDS=1800
# A clock that goes back further was wrong before, so jobs follow the new time at once.
CORRECTION_SECONDS=10800
# job_problems.py has the same number.
LATE_SECONDS=180
# stacks/monitoring/measure.sh reads this file.
REPORT=/run/cloudlet-jobs
# The due jobs whose dependencies have been ready in this round.
ready=''

swarm() { bounded "$DOCKER_SECONDS" docker "$@" </dev/null 2>/dev/null; }

# labels_of SERVICE LABEL...: prints their values as one text
labels_of() {
	local service="$1"
	shift
	swarm service inspect --format "$(printf '{{index .Spec.Labels "%s"}}' "$@")" "$service"
}

# wall_clock ZONE TIME: the Unix time at which a clock in UTC shows what the clock in ZONE shows at TIME
wall_clock() { date -u -d "$(TZ=":$1" date -d "@$2" '+%Y-%m-%d %H:%M:%S')" +%s; }

# is_due LAST NOW ZONE TIMETABLE: whether a minute after LAST, and up to NOW, is in the timetable
is_due() {
	local last="$1"
	local now="$2"
	local zone=":$3"
	if [ $((last - now)) -gt "$CORRECTION_SECONDS" ]; then
		last=$((now - 60))
	fi
	# Counted on the wall clock, no time of day is skipped in spring or repeated in autumn.
	if [ "${4##* }" = fixed ]; then
		last=$(wall_clock "$3" "$last") || return
		now=$(wall_clock "$3" "$now") || return
		zone=UTC0
	fi
	printf '%s\n' "$4" | TZ=$zone awk -v last="$last" -v now="$now" '
		function has(field) { return index("," $field ",", "," (clock[field] + 0) ",") }
		function fields_at(at, command, text) {
			# In mawk, strftime ends in January 2038.
			if (strftime("%M", at) != strftime("%M", at + 60)) return strftime("%M %H %d %m %w", at)
			command = sprintf("date -d @%.0f \"+%s\"", at, "%M %H %d %m %w")
			command | getline text
			close(command)
			return text
		}
		{
			for (at = now - now % 60; at > last + 0; at -= 60) {
				split(fields_at(at), clock)
				is_day = $6 == "and" ? has(3) && has(5) : has(3) || has(5)
				# Back by only half of the hours, because the day may lack one.
				if (!is_day || !has(4)) at -= 3600 * int(clock[2] / 2) + 60 * clock[1]
				else if (!has(2)) at -= 60 * clock[1]
				else if (has(1)) exit 0
			}
			exit 1
		}'
}

# Prints a line for each job: its id, `held`, `guarded` or `free`, its last run, its time zone and its timetable.
list_jobs() {
	local services
	local hold="{{\$hold := \"free\"}}{{if index .Spec.Labels \"$GUARDED_LABEL\"}}{{\$hold = \"guarded\"}}{{end}}"
	hold="$hold{{with .Spec.TaskTemplate.Placement}}{{range .Constraints}}"
	hold="$hold{{if eq . \"node.id == $HOLD\"}}{{\$hold = \"held\"}}{{end}}{{end}}{{end}}{{\$hold}}"
	services=$(swarm service ls -q --filter "label=$TIMETABLE_LABEL") || return
	[ -n "$services" ] || return 0
	# shellcheck disable=SC2086 # a list of services
	swarm service inspect --format "{{.ID}} $hold {{index .Spec.TaskTemplate.ContainerSpec.Labels \"$RUN_LABEL\"}} \
{{index .Spec.Labels \"$ZONE_LABEL\"}} {{index .Spec.Labels \"$TIMETABLE_LABEL\"}}" $services
}

list_nodes() { swarm node ls --format 'node={{.ID}} {{.Status}}'; }

# is_time TEXT: the shell would evaluate any other text as arithmetic
is_time() {
	case $1 in
	'' | 0* | *[!0-9]*) return 1 ;;
	esac
}

# tasks_of SERVICE: prints id, status of the phone, desired state, state, age and error; the newest of a replica first.
# Scaling to 0 removes only the newest task. The ended ones before it would pass for the newest, so they are left out.
tasks_of() {
	local tasks replicas
	tasks=$(swarm service ps --no-resolve --no-trunc \
		--format '{{.ID}} node={{.Node}} {{.DesiredState}} {{.CurrentState}} {{.Error}}' "$1") || return
	replicas=$(swarm service inspect --format '{{with .Spec.Mode.Replicated}}{{.Replicas}}{{end}}' "$1") || return
	printf '%s\n' "$nodes" "$tasks" | awk -v replicas="$replicas" '
		replicas == "0" && $3 == "Shutdown" && $4 ~ /New|Pending|Complete|Failed|Shutdown|Rejected|Orphaned/ { next }
		NF == 2 { status[$1] = $2 }
		NF > 2 && $2 ~ /^node=/ { $2 = $2 in status ? status[$2] : "None"; print }'
}

# age_of TIME: prints the seconds since a time in Docker's JSON
age_of() {
	local at
	at=$(date -u -d "$(echo "$1" | cut -c 2-20 | tr T ' ')" +%s) || return
	echo $(($(date +%s) - at))
}

# has_run_for SECONDS TASKS: whether one of the tasks has been running for so long. Swarm calls a task with a health
# check running only when it is healthy.
has_run_for() {
	local task since
	for task in $(printf '%s\n' "$2" | awk '$2 $3 $4 == "ReadyRunningRunning" { print $1 }'); do
		[ "$1" -gt 0 ] || return 0
		since=$(swarm inspect --type task --format '{{json .Status.Timestamp}}' "$task") || continue
		since=$(age_of "$since") || continue
		# The task's phone may have had a wrong clock.
		if [ "$since" -ge "$1" ] || [ "$since" -lt "-$CORRECTION_SECONDS" ]; then
			return 0
		fi
	done
	return 1
}

# is_settled SERVICE TASKS: fails during an update or a rollback, when a task that runs may be the next to stop
is_settled() {
	local update since
	# A task that must run on a phone that is down keeps an update from ending.
	case $2 in
	*' Down Running '* | *' Down Ready '*) return 0 ;;
	esac
	update=$(swarm service inspect --format '{{with .UpdateStatus}}{{.State}} {{json .StartedAt}}{{end}}' "$1") || return
	case ${update%% *} in
	updating | rollback_started) since=$(age_of "${update#* }") || return 0 ;;
	*) return 0 ;;
	esac
	[ "${since#-}" -ge "$UPDATE_SECONDS" ]
}

# is_ready SERVICE SECONDS|done: whether a job may start that depends on the service
is_ready() {
	local rests tasks
	rests=$(labels_of "$1" cloudlet.ended cloudlet.periodic "$TIMETABLE_LABEL") || return
	[ -z "$rests" ] || return 0
	tasks=$(tasks_of "$1") || return
	if [ "$(outcome_of "$tasks")" = succeeded ]; then
		return 0
	elif [ "$2" = 'done' ]; then
		[ -z "$tasks" ]
	else
		has_run_for "$2" "$tasks" && is_settled "$1" "$tasks"
	fi
}

# Right after a power cut, Swarm still lists the old tasks as running. So two rounds in a row must agree.
has_dependencies_ready() {
	local needs need
	needs=$(labels_of "$1" "$NEEDS_LABEL") || return
	[ -n "$needs" ] || return 0
	for need in $needs; do
		is_ready "${need%:*}" "${need##*:}" || return
	done
	ready="$ready $1"
	echo "$was_ready" | grep -qw "$1"
}

# unfinished TASKS HOLD: prints the tasks that may run, or still will. A phone that is down may only be off the wifi, so
# its task counts. That of a guarded job does not, so that the job follows a failover.
unfinished() {
	printf '%s\n' "$1" | awk -v hold="$2" '
		!NF || $4 ~ /Complete|Failed|Shutdown|Rejected|Orphaned/ { next }
		$3 ~ /Ready|Running/ || ($2 != "None" && ($2 != "Down" || hold != "guarded"))'
}

# outcome_of TASKS: prints how the newest task has ended. Whoever removes a task has recorded that already.
outcome_of() {
	printf '%s\n' "$1" | awk '
		NR > 1 || !NF || $3 == "Remove" { next }
		$4 == "Complete" { print "succeeded"; next }
		$4 !~ /Failed|Rejected/ { print "lost"; next }
		{ print match($0, /exit \([0-9]+/) ? "exit-" substr($0, RSTART + 6, RLENGTH - 6) : "failed" }'
}

# send SERVICE LAST OUTCOME OPTION...: updates the job, and records the outcome of its last run.
# Two managers that both believe they lead send the same spec, which starts one task.
send() {
	local service="$1"
	local results
	results=$(labels_of "$service" "$RESULTS_LABEL") || return
	if [ -n "$3" ] && [ "${results%%:*}" != "$2" ]; then
		results=$(echo "$2:$3${results:+ $results}" | cut -d ' ' -f "1-$KEPT_RESULTS")
	fi
	shift 3
	[ "$(leadership)" = true ] || return
	swarm service update --detach "$@" ${results:+--label-add "$RESULTS_LABEL=$results"} "$service" >/dev/null
}

# Prints true on the leader. Fails during an election.
leadership() { swarm node inspect --format '{{.ManagerStatus.Leader}}' self; }

# check_job MINUTE SERVICE HOLD LAST ZONE TIMETABLE: stops a run that takes too long, or starts one that is due
check_job() {
	local tasks limit outcome results
	tasks=$(tasks_of "$2") || return
	if [ -n "$(unfinished "$tasks" "$3")" ]; then
		limit=$(labels_of "$2" "$TIMEOUT_LABEL") || return
		if [ -n "$limit" ] && has_run_for "${limit%s}" "$tasks"; then
			send "$2" "$4" timeout --replicas 0 || return
		fi
		return 0
	fi
	outcome=$(outcome_of "$tasks")
	if ! is_due "$4" "$1" "$5" "$6"; then
		# Swarm stops a run whose phone has missed three heartbeats. Only one repeat, as the job may be the cause.
		[ "$outcome" = lost ] && [ "$4" -lt "$1" ] || return 0
		results=$(labels_of "$2" "$RESULTS_LABEL") || return
		case ${results%% *} in
		*:repeated) return 0 ;;
		esac
		outcome=repeated
	fi
	has_dependencies_ready "$2" || return
	send "$2" "$4" "$outcome" --replicas 1 --container-label-add "$RUN_LABEL=$1"
}

# start_due_jobs MINUTE: fails if it should be tried again
start_due_jobs() {
	local status=0
	local was_ready="$ready"
	local leads listed nodes service hold last zone timetable
	ready=''
	# This question comes first, because systemd's socket starts a stopped Docker at any request.
	pidof dockerd >/dev/null || return
	leads=$(leadership) || return
	[ "$leads" = true ] || return 0
	listed=$(list_jobs) || return
	nodes=$(list_nodes) || return
	while read -r service hold last zone timetable; do
		is_time "$last" || continue
		if [ "$hold" != held ]; then
			check_job "$1" "$service" "$hold" "$last" "$zone" "$timetable" || status=1
		fi
	done <<-END
		$listed
	END
	return "$status"
}

# last_outcome SERVICE HOLD TASKS: prints the outcome of the newest run that has ended, if any
last_outcome() {
	local outcome=''
	local results
	if [ -z "$(unfinished "$3" "$2")" ]; then
		outcome=$(outcome_of "$3")
	fi
	if [ -z "$outcome" ]; then
		results=$(labels_of "$1" "$RESULTS_LABEL") || return
		results=${results%% *}
		outcome=${results#*:}
	fi
	echo "$outcome"
}

# is_late MINUTE TASKS LAST ZONE TIMETABLE: whether a run has not begun in time, or has found no phone
is_late() {
	local limit=$(($1 - LATE_SECONDS))
	if [ "$3" -le "$limit" ] && printf '%s\n' "$2" | grep -q '^[^ ]* None Running Pending '; then
		return 0
	fi
	is_due "$3" "$limit" "$4" "$5"
}

# describe_jobs MINUTE: prints the minute, and then a line `NAME HAS_FAILED IS_LATE` for each job
describe_jobs() {
	local listed nodes service hold last zone timetable name tasks outcome
	listed=$(list_jobs) || return
	nodes=$(list_nodes) || return
	echo "$1"
	while read -r service hold last zone timetable; do
		is_time "$last" || continue
		name=$(swarm service inspect --format '{{.Spec.Name}}' "$service") || return
		tasks=$(tasks_of "$service") || return
		outcome=$(last_outcome "$service" "$hold" "$tasks") || return
		echo "$name $(yes_or_no test "${outcome:-succeeded}" != succeeded)" \
			"$(yes_or_no is_late "$1" "$tasks" "$last" "$zone" "$timetable")"
	done <<-END
		$listed
	END
}

# report_jobs MINUTE: every manager reports, so that the alerts also work if the leader starts no job.
report_jobs() {
	# Without the monitoring stack, nobody reads the report.
	if pidof node_exporter >/dev/null && pidof dockerd >/dev/null && describe_jobs "$1" >"$REPORT.new"; then
		mv "$REPORT.new" "$REPORT"
	fi
}

main() {
	local checked=''
	local reported=''
	local now minute
	trap 'exit 0' TERM INT
	while :; do
		now=$(date +%s)
		minute=$((now - now % 60))
		if [ "$minute" = "$checked" ]; then
			sleep $((minute + 60 - now)) &
		elif start_due_jobs "$minute"; then
			checked=$minute
		else
			sleep "$RETRY_SECONDS" &
		fi
		if [ "$minute" != "$reported" ]; then
			report_jobs "$minute"
			reported=$minute
		fi
		wait
	done
}

main "$@"
