# As root. Looks at Swarm's tasks on this phone, and changes nothing. It brings the phone's own programs into a task's
# network, because many images have no shell.
#   report [PID,CONTAINER,NAME]...   prints `now SECONDS`, Docker's log lines about failed tasks, `unhealthy SERVICE`,
#                                    `stopped TASK...` for those that failover has stopped, and
#                                    `name NAME ADDRESS...` with what each name means to the task with that process
#   unnamed [SERVICE]                prints `unnamed SERVICE IMAGE VOLUME PATH` for each anonymous volume with files.
#                                    So does report, for all services
#   connect PID CONTAINER PORT       connects standard input and output to this port of the task
# EXTRA_SECONDS, in a line before this text, lengthens the time limits on a slow phone.
# shellcheck shell=sh
. include/relay.sh

# Under `compose:`, a health check has endless retries, so Docker still calls such a task healthy.
UNHEALTHY='{{if ge .State.Health.FailingStreak 3}}unhealthy {{index .Config.Labels "com.docker.swarm.service.name"}}{{end}}'
# shellcheck disable=SC2016 # a template of Go
UNNAMED='{{range .Mounts}}{{if eq .Type "volume"}}{{index $.Config.Labels "com.docker.swarm.service.name"}} {{$.Image}} {{.Name}} {{println .Destination}}{{end}}{{end}}'

DOCKER_ANSWER_SECONDS=$((10 + ${EXTRA_SECONDS:-0}))
CONTAINER_IS_GONE=1
LOOK_UP_SECONDS=$((3 + ${EXTRA_SECONDS:-0}))
# Docker's name server, as a task sees it.
NAME_SERVER=127.0.0.11

# is_there PID CONTAINER: the task may have ended, and a different process may have its number now.
is_there() { grep -qsF "$2" "/proc/$1/cgroup"; }

failures() {
	if booted_with_systemd; then
		journalctl --quiet --unit=docker --output=cat --since=-1h
	else
		tail -n 3000 /var/log/docker.log
	fi 2>/dev/null | grep -E 'fatal task error|API listen on' | grep -vF 'No such container' | tail -n 200
}

# look_up PID CONTAINER NAME. Docker answers at once for its own names, and asks the router for all others.
look_up() {
	local addresses=''
	local answer word
	is_there "$1" "$2" || return 0
	answer=$(busybox nsenter -t "$1" -n busybox nslookup -type=a "-timeout=$LOOK_UP_SECONDS" "$3." "$NAME_SERVER" 2>&1) || true
	is_there "$1" "$2" || return 0
	case $answer in
	*'nsenter:'* | *'applet not found'* | *'Usage:'*) die "$answer" ;;
	esac
	for word in $answer; do
		case $word in
		*[!0-9.]* | "$NAME_SERVER") ;;
		*) addresses="$addresses $word" ;;
		esac
	done
	printf 'name %s%s\n' "$3" "$addresses"
}

# Docker 29 reads the image of each container that it lists, which is slow for a full phone during an `up`.
unnamed() {
	local volumes containers mounts service image volume path
	volumes=$(docker_root '')/volumes
	containers=$(bounded "$DOCKER_ANSWER_SECONDS" docker ps -q -f "label=com.docker.swarm.service.name${1:+=$1}") ||
		die "Docker has not listed its containers"
	[ -n "$containers" ] || return 0
	# shellcheck disable=SC2086 # a list of containers
	mounts=$(bounded "$DOCKER_ANSWER_SECONDS" docker inspect --format "$UNNAMED" $containers 2>/dev/null) ||
		[ "$?" = "$CONTAINER_IS_GONE" ] || die "Docker has not described its containers"
	printf '%s\n' "$mounts" | grep -E ' [0-9a-f]{64} /' | while read -r service image volume path; do
		if [ -n "$(find "$volumes/$volume/_data" -type f | head -n 1)" ]; then
			printf 'unnamed %s %s %s %s\n' "$service" "$image" "$volume" "$path"
		fi
	done
}

report() {
	local asking=''
	local containers question rest process
	printf 'now %s\n' "$(date -u +%s)"
	failures
	find /var/lib/cloudlet-failover/stacks -name stopped -type f -exec sed 's/^/stopped /' {} + 2>/dev/null || true
	containers=$(bounded "$DOCKER_ANSWER_SECONDS" docker ps -q -f health=healthy) || true
	# shellcheck disable=SC2086 # a list of containers
	bounded "$DOCKER_ANSWER_SECONDS" docker inspect --format "$UNHEALTHY" $containers 2>/dev/null || true
	(unnamed '') || true
	for question; do
		rest=${question#*,}
		look_up "${question%%,*}" "${rest%%,*}" "${rest#*,}" &
		asking="$asking $!"
	done
	for process in $asking; do
		wait "$process"
	done
}

connect() {
	is_there "$1" "$2" || die "the task has ended; connect again"
	relay busybox nsenter -t "$1" -n busybox nc 127.0.0.1 "$3"
}

main() {
	set -f
	"$@"
}

main "$@"
