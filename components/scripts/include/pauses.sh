# Pauses containers, so that no kill leaves them paused: each process writes down what `release` must undo.
# shellcheck shell=sh

# Has a folder for each such process. No trap runs after SIGKILL.
TAKES=/run/cloudlet-copies.takes

# identity PID: prints PID.START, with the time of the process's start, because Linux uses a PID again. Prints nothing
# if the process has ended.
identity() { awk '$3 != "Z" { print $1 "." $22 }' "/proc/$1/stat" 2>/dev/null || true; }

# begin_record: sets $own_record, and releases what it lists when this shell or subshell ends
begin_record() {
	local pid
	read -r pid _ </proc/self/stat
	own_record=$TAKES/$(identity "$pid")
	(umask 077 && mkdir -p "$own_record")
	trap 'ignore_signals && mv "$own_record" "$own_record.ended" && release' EXIT
	trap 'ignore_signals && exit 1' HUP INT TERM PIPE
}

# A service that stops gets TERM from the init system, and again from its main process.
ignore_signals() { trap '' HUP INT TERM PIPE; }

is_alive() {
	local process="${1##*/}"
	[ "$(identity "${process%%.*}")" = "$process" ]
}

# writers_of VOLUME...: prints the running containers that may write to these volumes
writers_of() {
	local filters=''
	local volume containers mounts
	for volume; do
		filters="$filters --filter volume=$volume"
	done
	# shellcheck disable=SC2086 # a list of options
	containers=$(docker ps -q $filters) || die "Docker does not list the containers of $*"
	[ -n "$containers" ] || return 0
	# shellcheck disable=SC2086 # a list of containers
	if ! mounts=$(docker inspect --format '{{.Id}}{{range .Mounts}}{{if .RW}} {{.Name}}{{end}}{{end}}' $containers 2>/dev/null); then
		# One has just been removed. Without the answer, each may be a writer.
		# shellcheck disable=SC2086 # a list of options
		docker ps -q $filters
		return
	fi
	printf '%s\n' "$mounts" | awk -v volumes=" $* " '
	{ for (i = 2; i <= NF; i++) if (index(volumes, " " $i " ")) { print substr($1, 1, 12); next } }'
}

is_paused() { [ "$(docker inspect --format '{{.State.Paused}}' "$1" 2>/dev/null)" = true ]; }

# may_be_paused CONTAINER: true also if Docker cannot tell. Unlike `inspect`, `ps` succeeds for a removed container.
may_be_paused() {
	local paused
	paused=$(docker ps -q --filter "id=$1" --filter status=paused 2>/dev/null) || return 0
	[ -n "$paused" ]
}

# pause_writers VOLUME...
pause_writers() {
	local containers
	containers=$(writers_of "$@") || exit
	# shellcheck disable=SC2086 # one word for each container
	echo $containers >"$own_record/paused"
	# Docker fails for a container that is paused already, or has just ended.
	# shellcheck disable=SC2086 # one word for each container
	if [ -n "$containers" ] && ! docker pause $containers >/dev/null 2>&1; then
		require_paused "$own_record" "$@"
	fi
}

# require_paused RECORD VOLUME...: fails if the pause has ended, or if a further container may write to the volumes
require_paused() {
	local record="$1"
	local containers container
	shift
	[ -e "$record/paused" ] || die "copying $* took too long, so its services have run on"
	containers=$(writers_of "$@") || exit
	for container in $containers; do
		if ! contains " $(cat "$record/paused") " " $container " || ! is_paused "$container"; then
			die "a container of $* was not paused during the copy"
		fi
	done
}

# resume RECORD: unpauses its containers. If Docker fails, they stay in the record, so that `release` tries again.
resume() (
	local needed=''
	local record containers container
	[ -e "$1/paused" ] || return 0
	# Otherwise two processes could each leave a container to the other.
	exec 6<"$TAKES"
	flock 6
	containers=$(cat "$1/paused" 2>/dev/null) || return 0
	for record in "$TAKES"/*; do
		if [ "$record" != "$1" ] && is_alive "$record"; then
			needed="$needed $(cat "$record/paused" 2>/dev/null || true)"
		fi
	done
	for container in $containers; do
		# `make backup` and a scheduled backup may read one volume at the same time.
		if contains "$needed " " $container "; then
			continue
		fi
		if ! docker unpause "$container" >/dev/null 2>&1 && may_be_paused "$container"; then
			return 1
		fi
	done
	rm -f "$1/paused"
)

# end_command MARK: kills the processes with this variable. When `docker exec` dies, its command stays in the
# container for ever, and PostgreSQL keeps all its logs for a pg_basebackup that hangs.
end_command() {
	local process
	for process in /proc/[0-9]*; do
		if tr '\000' '\n' <"$process/environ" | grep -qxF "$1"; then
			kill -9 "${process##*/}" || true
		fi
	done 2>/dev/null
}

# drop_snapshots RECORD
drop_snapshots() {
	local snapshot
	[ -e "$1/snapshot" ] || return 0
	while read -r snapshot; do
		rm -f "${snapshot%/store/*}/in_flight.${snapshot##*/}"
		btrfs -q subvolume delete "$snapshot" 2>/dev/null || true
	done <"$1/snapshot"
	rm -f "$1/snapshot"
}

# release: undoes what the processes that have ended have left
release() {
	local record mark work
	for record in "$TAKES"/*; do
		if [ ! -d "$record" ] || is_alive "$record" || ! resume "$record"; then
			continue
		fi
		if mark=$(grep -s . "$record/command"); then
			end_command "$mark"
		fi
		drop_snapshots "$record"
		work=$(readlink "$record/work") || work=$record
		rm -rf "$work" "$record"
	done
}
