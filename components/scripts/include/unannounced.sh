# For include/repair.sh: finds this phone's healthy tasks that Docker has not added to their service's name. It never
# does so if the managers elect a leader while it waits for the health check: https://github.com/moby/moby/issues/35508
# shellcheck shell=sh

# The phone looks for new unannounced tasks only for so long after an election, and after the starts that it has
# interrupted. At other times, such a task is one that Swarm has begun to stop before it was healthy.
AFTER_ELECTION_SECONDS=600

# The tasks that were starting at the last check. It is empty unless some have been since the last election.
starting_tasks=''
healthy_tasks=''
# In seconds since boot.
unannounced_count_until=0

# tasks_that_are HEALTH: prints the names of this phone's tasks whose health check has this state
tasks_that_are() {
	timeout "$INSPECT_SECONDS" docker ps --format '{{.Names}}' -f "health=$1" -f label=com.docker.swarm.task.id 2>/dev/null
}

note_election() { starting_tasks=unknown; }

# starting_tasks_changed NOW: whether a task that was starting during an election may have become healthy
starting_tasks_changed() {
	local earlier="$starting_tasks"
	[ -n "$earlier" ] || return 1
	unannounced_count_until=$(($1 + AFTER_ELECTION_SECONDS))
	starting_tasks=$(tasks_that_are starting) || starting_tasks=unknown
	[ "$starting_tasks" != "$earlier" ]
}

# list_healthy_tasks NOW: sets $healthy_tasks. Fails if Docker cannot be asked.
list_healthy_tasks() {
	local listed
	# After that time, the last list stays, because a task's repair may have to wait. The other tasks on it are safe:
	# Docker lists a task as announced until its container has ended, even during a slow stop.
	if [ "$1" -lt "$unannounced_count_until" ]; then
		listed=$(tasks_that_are healthy) || return
		healthy_tasks=$listed
	fi
}

# announces_an_endpoint NETWORK: whether the network announces any endpoint of this phone
announces_an_endpoint() {
	local endpoints endpoint
	endpoints=$(fact "$1" endpoint)
	for endpoint in $(fact "$1" announced); do
		if contains "$endpoints" "$endpoint "; then
			return 0
		fi
	done
	return 1
}

# unannounced_tasks NETWORK: prints those of $healthy_tasks that the network does not announce
unannounced_tasks() {
	local announced endpoint task
	announced=$(fact "$1" announced)
	fact "$1" endpoint | while read -r endpoint task; do
		if echo "$healthy_tasks" | grep -qxF "$task" && ! echo "$announced" | grep -qxF "$endpoint"; then
			echo "$task"
		fi
	done
}
