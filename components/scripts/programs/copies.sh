# Made by cloudlet, for a lab with scheduled backups. Copies volumes while no computer is on.
#   copies.sh loop             copies each volume that is in use here, or has changed, whenever that is due
#   copies.sh now              copies all of them now
# shellcheck shell=sh
. include/restic.sh
. include/sftp.sh
. include/capture.sh
. include/origins.sh
. include/repositories.sh
. include/meetings.sh
. include/saving.sh

# After a failure, the next try comes sooner than the next copy.
RETRY_SECONDS=900
# Docker names a volume that has no name by so many hex digits.
ANONYMOUS_NAME_LENGTH=64
# A killed update leaves its mark. The next `up` keeps a version that has run for so long.
TRIAL_SECONDS=7200
# The loop notices an invitation, or the end of an update, within this time.
GLANCE_SECONDS=10

# is_elsewhere VOLUME: whether its files are on a server
is_elsewhere() {
	local driver
	driver=$(docker volume inspect --format '{{.Driver}} {{index .Options "type"}}' "$1" 2>/dev/null) || return 1
	case $driver in
	'local nfs'* | 'local cifs') ;;
	'local '*) return 1 ;;
	esac
}

# Prints each named volume that a stack uses here, what its repositories are called, and that stack. Each phone has its
# own volume for a global service, whose tasks have a node's id in their name instead of a number.
in_use() {
	local containers volume task stack
	containers=$(docker ps -q --filter label=com.docker.stack.namespace) || return 1
	[ -n "$containers" ] || return 0
	# shellcheck disable=SC2086 # a list of containers
	docker inspect --format '{{$task := index .Config.Labels "com.docker.swarm.task.name"}}{{range .Mounts}}{{if eq .Type "volume"}}{{.Name}} {{$task}} {{index $.Config.Labels "com.docker.stack.namespace"}}
{{end}}{{end}}' $containers 2>/dev/null | sort -u | while read -r volume task stack; do
		if [ -z "$volume" ] || [ "${#volume}" -eq "$ANONYMOUS_NAME_LENGTH" ] || is_elsewhere "$volume"; then
			continue
		fi
		# Pulumi's state has a folder's versions.
		case $volume in
		*_dir[-_]*.release) continue ;;
		esac
		task=${task#*.}
		case ${task%%.*} in
		*[!0-9]*) echo "$volume $volume@$PHONE $stack" ;;
		*) echo "$volume $volume $stack" ;;
		esac
	done | sort -u
}

# has_passed SECONDS [TIME]
has_passed() { [ -z "${2-}" ] || [ "$(date +%s)" -ge "$(($2 + $1))" ] || [ "$2" -gt "$(latest_plausible)" ]; }

# has_waited NAME SECONDS: whether the last try is that long ago, and no visit has found the volume at rest
has_waited() {
	has_passed "$2" "$(sed -n 's/^tried=//p' "$PLACE/status/$1" 2>/dev/null)" &&
		has_passed "$EVERY" "$(cat "$PLACE/resting/$1" 2>/dev/null)"
}

# has_failed NAME: whether no place got its last backup
has_failed() { grep -qsx 'places=' "$PLACE/status/$1"; }

# is_ahead NAME FOLDER: after compare, whether too few places have the last change of a volume that no container uses
is_ahead() {
	local count=0
	local changed current url
	changed=$(last_change "$2")
	# Then this is a leftover, and the volume lives on a different phone. A backup's date does not show that if this
	# phone has made one since, or if it is a future date of an older branch.
	if printf '%s\n' "$listing" | awk -v own="$PHONE" -v changed="$changed" -v branch="${origin#*-}" -v latest="$(latest_plausible)" '
		$1 == "unread" || ($9 > latest + 0 && $10 != "-" && $11 < branch + 0) { next }
		$2 == own { is_followed = 1 }
		!is_followed && $9 > changed + 0 { found = 1 }
		END { exit !found }'; then
		return 1
	fi
	# The newest backup of each place counts. A fingerprint misses a second write within the second of the backup.
	current=$(printf '%s\n' "$listing" | awk -v own="$PHONE" -v changed="$changed" -v present="$(fingerprint "$2")" -v latest="$(latest_plausible)" '
		$1 == "unread" || $2 != own || seen[$6]++ { next }
		$14 == present "" && $9 != changed + 0 { print }
		$14 == "-" && $9 > changed + 0 && $9 <= latest + 0 { print }')
	for url in $(targets | cut -d ' ' -f 2); do
		if printf '%s\n' "$current" | grep -F " $url/$1 " | grep -qF " ${origin%-*} ${origin#*-} "; then
			count=$((count + 1))
		fi
	done
	[ "$count" -eq 0 ] || [ "$count" -lt "$COPIES" ]
}

# is_replaced NAME FOLDER: a restore or an undo gives the volume a new folder for its files. `folders` has its inode at
# the last visit. The origin stays, so data that is behind a backup is still reported.
is_replaced() { [ -s "$PLACE/folders/$1" ] && [ "$(cat "$PLACE/folders/$1")" != "$(inode_of "$2")" ]; }

inode_of() { stat -c %i "$1/"; }

# may_wait NAME FOLDER: whether no copy is due. Data that the user has just chosen must soon be the newest backup.
may_wait() {
	local last
	if is_replaced "$1" "$2" || [ -e "$PLACE/due/$1" ]; then
		return 1
	fi
	last=$(compared "$1" origin)
	[ -z "$last" ] || [ "$last" = "$(origin_of "$2")" ] || return 1
	! has_waited "$1" "$EVERY"
}

# is_comparison_due NAME: whether it is time to ask the places that could not be read again
is_comparison_due() { [ -n "$(compared "$1" unread)" ] && has_passed "$RETRY_SECONDS" "$(compared "$1" tried)"; }

# is_on_trial FOLDER: a rollback may still reject this data, so it must not become the newest backup
is_on_trial() { [ -e "${1%/*}/$TRIAL" ] && ! has_passed "$TRIAL_SECONDS" "$(cat "${1%/*}/$TRIAL")"; }

# visit STACK <VOLUMES: backs up those that need it. For an idle volume that needs no copy, `resting` has the time of
# that finding.
visit() {
	local chosen=''
	local visited=''
	local volume name state folder one
	flock 8
	begin_capture
	while read -r volume name _ state; do
		folder=$(folder_of "$volume" </dev/null) || continue
		visited="$visited $name=$(inode_of "$folder")"
		compare "$name" "$folder" </dev/null
		if [ "$state" = running ] || is_ahead "$name" "$folder" </dev/null; then
			rm -f "$PLACE/resting/$name"
			begin_notes "$volume" "$name" "$folder"
			chosen="$chosen $volume"
		else
			put_file "$PLACE/resting/$name" 600 "$(date +%s)" || true
		fi
	done
	# shellcheck disable=SC2086 # a list of volumes
	save "$1" $chosen </dev/null
	for one in $visited; do
		rm -f "$PLACE/due/${one%=*}"
		# On a full disk, put_file ends its shell.
		(put_file "$PLACE/folders/${one%=*}" 600 "${one#*=}") || true
	done
} 8>/run/cloudlet-copies.work

# rejoin STACK <VOLUMES: a retry that has succeeded lacks the stack's other volumes, so a backup of all follows
rejoin() {
	local retried name
	retried=$(cut -d ' ' -f 2)
	awk -v stack="$1" '$3 == stack { print $2 }' "$PLACE/declared" | grep -qvxF -e "$retried" || return 0
	for name in $retried; do
		if ! has_failed "$name"; then
			mkdir -p "$PLACE/due"
			touch "$PLACE/due/$name" "$LOOK_NOW"
		fi
	done
}

# is_stack_on_trial <VOLUMES
is_stack_on_trial() {
	local volume folder
	while read -r volume _; do
		if folder=$(folder_of "$volume" </dev/null) && is_on_trial "$folder"; then
			return 0
		fi
	done
	return 1
}

# is_stack_due <VOLUMES: one volume that is due brings the others along, so that they fit together
is_stack_due() {
	local volume name folder
	while read -r volume name _; do
		folder=$(folder_of "$volume" </dev/null) || continue
		may_wait "$name" "$folder" || return 0
		if is_comparison_due "$name"; then
			compare "$name" "$folder" </dev/null
		fi
	done
	return 1
}

# to_retry <VOLUMES: prints those that are tried early. Each retry of another would push out one of its older backups.
to_retry() {
	local volume name rest
	while read -r volume name rest; do
		if has_failed "$name" && has_waited "$name" "$RETRY_SECONDS"; then
			echo "$volume $name $rest"
		fi
	done
}

# list_volumes: as in_use, with the word `running`; then the other declared volumes that have files here, with `idle`.
# A volume that several stacks mount belongs to the one that the lab declares for it.
list_volumes() {
	local running root volume name stack
	running=$(in_use) || return 1
	root=$(docker_root '')
	printf '%s\n' "$running" | awk '
		FILENAME == ARGV[1] { stacks[$1] = $3; next }
		NF && !seen[$2]++ { print $1, $2, (stacks[$1] == "" ? $3 : stacks[$1]), "running" }' "$PLACE/declared" -
	while read -r volume name stack; do
		if printf '%s\n' "$running" | cut -d ' ' -f 1 | grep -qxF -e "$volume"; then
			continue
		fi
		if [ -n "$(find "$root/volumes/$volume/_data/" -mindepth 1 -maxdepth 1 2>/dev/null | head -n 1)" ]; then
			echo "$volume $name $stack idle"
		fi
	done <"$PLACE/declared"
}

# separate_names <VOLUMES: a volume of both a global and a replicated service has two names. One backup can save a volume
# only once, so the second name counts as a stack of its own.
separate_names() { awk 'seen[$1]++ { $3 = $3 "@own" } { print }'; }

# note_in_use <VOLUMES: tells `make status` and monitoring which volumes need new copies
note_in_use() {
	local needed volume name state
	needed=$(while read -r volume name _ state; do
		if [ "$state" = running ]; then
			rm -f "$PLACE/resting/$name"
		fi
		if [ -n "$name" ] && [ ! -e "$PLACE/resting/$name" ]; then
			echo "$volume $name"
		fi
	done)
	if [ -n "$needed" ]; then
		put_file "$PLACE/in_use" 600 "$needed" || true
	else
		# Monitoring would take an empty line for a volume whose copy is late.
		rm -f "$PLACE/in_use"
	fi
}

# visit_if_due STACK VOLUMES [due]: starts the backup beside this shell, because it may have to wait for other phones,
# which may wait for a different stack
visit_if_due() {
	local own occasion
	own=$(printf '%s\n' "$2" | awk -v stack="$1" '$3 == stack')
	if [ -n "${3-}" ]; then
		flock -n 7 || return 0
	else
		flock 7
	fi
	occasion=due
	if take_invitation "$1"; then
		occasion=invited
	fi
	if printf '%s\n' "$own" | is_stack_on_trial; then
		return 0
	fi
	if [ -n "${3-}" ] && [ "$occasion" = due ] && ! printf '%s\n' "$own" | is_stack_due; then
		occasion=retry
		own=$(printf '%s\n' "$own" | to_retry)
		[ -n "$own" ] || return 0
	fi
	(
		printf '%s\n' "$own" | visit "$1"
		if [ "$occasion" = retry ]; then
			printf '%s\n' "$own" | rejoin "$1"
		fi
		printf '%s\n' "$2" | (flock 8 && note_in_use) 8>/run/cloudlet-copies.listed
	) &
	jobs_started="$jobs_started $!"
} 7>"/run/cloudlet-copies.stack.$1"

# look [due]: starts the backups, and adds their processes to $jobs_started
look() {
	local found stack
	rm -f "$LOOK_NOW"
	release
	found=$(list_volumes) || return 1
	found=$(printf '%s\n' "$found" | separate_names)
	printf '%s\n' "$found" | (flock 8 && note_in_use) 8>/run/cloudlet-copies.listed
	# Each phone has its own volume of a global service, and a backup command chooses its own moment.
	printf '%s\n' "$found" | while read -r volume name stack state; do
		if [ "$state" = running ] && [ "$volume" = "$name" ] && [ ! -s "$PLACE/commands/$volume" ]; then
			echo "$stack $volume"
		fi
	done | offer
	for stack in $(printf '%s\n' "$found" | cut -d ' ' -f 3 | sort -u); do
		visit_if_due "$stack" "$found" "${1-}"
	done
}

now() {
	local jobs_started=''
	local job
	look "$@"
	for job in $jobs_started; do
		wait "$job"
	done
}

# is_awaited: whether something should not wait for the next look. While nothing does, this starts no process.
is_awaited() {
	local file
	for file in "$LOOK_NOW" "$MEETINGS"/*/inbox/invite; do
		[ ! -e "$file" ] || return 0
	done
	# A killed process may have left a service paused.
	for file in "$TAKES"/*/paused; do
		if [ -e "$file" ] && ! is_alive "${file%/*}"; then
			return 0
		fi
	done
	return 1
}

rest() {
	local left="$LOOK"
	while [ "$left" -gt 0 ]; do
		sleep $((left < GLANCE_SECONDS ? left : GLANCE_SECONDS)) &
		wait "$!"
		left=$((left - GLANCE_SECONDS))
		if is_awaited; then
			return
		fi
	done
}

loop() {
	local jobs_started
	# OpenRC stops only this process, and not the backups that it has started.
	trap 'trap - TERM; kill -TERM -$$ $$' TERM
	# The other phones get this phone's key in the same `up`, but perhaps later.
	if rm "$PLACE/new-keys" 2>/dev/null; then
		rest
	fi
	while :; do
		jobs_started=''
		# Docker may be restarting.
		look due || true
		rest
	done
}

main() { "$@"; }

main "$@"
