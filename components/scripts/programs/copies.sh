# Made by cloudlet, for a lab with cloudlet:backup. Copies volumes while no computer is on.
#   copies.sh loop             copies each volume that is in use here whenever that is due
#   copies.sh now              copies all of them now
# shellcheck shell=sh
. include/restic.sh

# After a failure, the next try comes sooner than the next copy.
RETRY_SECONDS=900
# Besides the newest copies, one copy stays from each of so many days, weeks, months, and times when the volume shrank.
OLDER=3
# Docker names a volume that has no name by so many hex digits.
ANONYMOUS_NAME_LENGTH=64

# open_repository REPOSITORY [OTHER]: makes it if needed, so that OTHER's data can be copied into it
open_repository() {
	local status=0
	local why
	# A phone that died meanwhile may have left a lock.
	why=$(attempt "$1" unlock) || status=$?
	case $status in
	0) ;;
	"$NO_REPOSITORY")
		if [ -n "${2-}" ]; then
			attempt "$1" init --from-repo "$2" --from-password-file "$PLACE/password" --copy-chunker-params
		else
			attempt "$1" init
		fi
		;;
	*)
		if [ "$status" -eq "$WRONG_PASSWORD" ] && renew "$1"; then
			return
		fi
		echo "$why"
		return 1
		;;
	esac
}

# users_of VOLUME: the running containers that use it. If a service has a command that copies the volume,
# only that service's.
users_of() {
	if [ -s "$PLACE/commands/$1" ]; then
		docker ps -q --filter "label=com.docker.swarm.service.name=$(head -n 1 "$PLACE/commands/$1")"
	else
		docker ps -q --filter "volume=$1"
	fi
}

release() { sh "$PLACE/volume.sh" release >/dev/null || true; }

# copy VOLUME FOLDER REPOSITORY: a new copy of the volume's files
copy() {
	local status=0
	local tags
	COMMAND=$(sed 1d "$PLACE/commands/$1" 2>/dev/null || true)
	export COMMAND
	export WITH_IMAGES=yes
	tags=$(stat -c '%u:%g,%a' "$2"),files=$(find "$2" -type f -size +0 -print0 2>/dev/null | tr -dc '\000' | wc -c)
	# shellcheck disable=SC2046 # a list of containers
	attempt "$3" backup --host "$PHONE" --tag "$tags" --stdin-filename files.tar \
		--stdin-from-command -- sh "$PLACE/volume.sh" take "$1" $(users_of "$1") || status=$?
	release
	return "$status"
}

# plan_retention <COPIES: prints `forget SNAPSHOT` for each copy that need not stay. It also prints `shrank BEFORE AFTER`
# with the times of two copies if this phone's volume lost half of its bytes or files between them, and is still that small.
# Nobody can see here whether a database is damaged, so the first copies of some days, weeks and months stay.
plan_retention() {
	# awk gets the copies phone by phone, the newest first. It knows a copy by the number of its line.
	grep -v '^unread ' | sort -k 2,2 -k 1,1r | awk -v keep="$KEEP" -v older="$OLDER" -v own="$PHONE" '
	function is_half(new, old) {
		return 2 * bytes[new] < bytes[old] + 0 || (files[new] != "-" && 2 * files[new] < files[old] + 0)
	}
	# Older lines come later, so the first copy of the period remains in `first`.
	function note_period(kind, name) {
		if ((phone, kind, name) in first || ++periods[phone, kind] <= older) first[phone, kind, name] = NR
	}
	# Days in a row get numbers in a row. The years begin in March here, so that a leap day is their last day.
	function day_number(text, date, year) {
		split(text, date, /[-T]/)
		year = date[1] - (date[2] + 0 < 3)
		return int(365.25 * year) + int(30.6 * ((date[2] + 9) % 12) + 0.5) + date[3]
	}
	NF {
		time[NR] = $1
		phone = $2
		id[NR] = $5
		bytes[NR] = $7
		files[NR] = $8
		if (++count[phone] <= keep) stays[NR] = 1
		day = day_number($1)
		note_period("day", day)
		note_period("week", int(day / 7))
		note_period("month", substr($1, 1, 7))
		if (count[phone] > 1 && is_half(NR - 1, NR) && ++shrinks[phone] <= older) {
			stays[NR] = 1
			# The small copy stays, too. It shows the loss even after the volume has grown again.
			stays[NR - 1] = 1
			newest = NR - count[phone] + 1
			if (phone == own && shrinks[phone] == 1 && is_half(newest, NR)) print "shrank", $1, time[NR - 1]
		}
	}
	END {
		for (key in first) stays[first[key]] = 1
		for (line in id) if (!(line in stays)) print "forget", id[line]
	}'
}

# thin_out REPOSITORY: deletes the copies that need not stay; prints the times of `shrank`
thin_out() {
	local verdicts unwanted
	verdicts=$(snapshots "$1" | plan_retention)
	unwanted=$(printf '%s\n' "$verdicts" | sed -n 's/^forget //p')
	if [ -n "$unwanted" ]; then
		# shellcheck disable=SC2086 # a list of snapshots
		attempt "$1" forget --prune $unwanted >/dev/null || true
	fi
	printf '%s\n' "$verdicts" | sed -n 's/^shrank //p'
}

# copy_to VOLUME FOLDER REPOSITORY FIRST: reads the volume only if FIRST is empty. Otherwise it takes the copy from the
# repository FIRST, so that the service pauses only once. If it fails, it prints the reason.
copy_to() {
	open_repository "$3" "$4" || return
	if [ -z "$4" ]; then
		copy "$1" "$2" "$3"
	else
		attempt "$3" copy --from-repo "$4" --from-password-file "$PLACE/password"
	fi
}

# save VOLUME NAME: copies the volume to as many places as it needs, and writes down how that went. NAME is
# what its repositories are called.
save() {
	local first=''
	local there=''
	local count=0
	local failed=''
	local shrank=''
	local folder name url why times now made
	folder=$(docker volume inspect --format '{{.Mountpoint}}' "$1") || return 0
	kilobytes=$(copy_kilobytes "$folder")
	while read -r name url; do
		[ "$name" != "$PHONE" ] || continue
		[ "$count" -lt "$COPIES" ] || break
		if ! why=$(copy_to "$1" "$folder" "$url/$2" "$first"); then
			failed="$failed${failed:+; }$name: $why"
			continue
		fi
		times=$(thin_out "$url/$2")
		shrank=${shrank:-$times}
		first=${first:-$url/$2}
		there="$there${there:+ }$name"
		count=$((count + 1))
	done <"$PLACE/places"
	now=$(date +%s)
	made=$(sed -n 's/^made=//p' "$PLACE/status/$2" 2>/dev/null || true)
	if [ "$count" -gt 0 ]; then
		made=$now
		put_file "$PLACE/shrank/$2" 600 "$shrank" || true
	elif [ -z "$failed" ]; then
		failed="the lab has no second phone, and backup.to has no address"
	fi
	printf 'tried=%s\nmade=%s\nplaces=%s\nfailed=%s\n' "$now" "$made" "$there" "$failed" >"$PLACE/status/$2.new"
	mv "$PLACE/status/$2.new" "$PLACE/status/$2"
}

# is_elsewhere VOLUME: whether its files are on a server
is_elsewhere() {
	case $(docker volume inspect --format '{{.Driver}} {{index .Options "type"}}' "$1" 2>/dev/null) in
	'local nfs'* | 'local cifs') ;;
	'local '*) return 1 ;;
	esac
}

# Prints each named volume that a stack uses here, and what its repositories are called. Each phone has its
# own volume for a global service, whose tasks have a node's id in their name instead of a number.
in_use() {
	local containers volume task
	containers=$(docker ps -q --filter label=com.docker.stack.namespace) || return 1
	[ -n "$containers" ] || return 0
	# shellcheck disable=SC2086 # a list of containers
	docker inspect --format '{{$task := index .Config.Labels "com.docker.swarm.task.name"}}{{range .Mounts}}{{if eq .Type "volume"}}{{.Name}} {{$task}}
{{end}}{{end}}' $containers 2>/dev/null | sort -u | while read -r volume task; do
		if [ -z "$volume" ] || [ "${#volume}" -eq "$ANONYMOUS_NAME_LENGTH" ] || is_elsewhere "$volume"; then
			continue
		fi
		task=${task#*.}
		case ${task%%.*} in
		*[!0-9]*) printf '%s %s\n' "$volume" "$volume@$PHONE" ;;
		*) printf '%s %s\n' "$volume" "$volume" ;;
		esac
	done | sort -u
}

# is_due NAME
is_due() {
	local tried pause
	[ -s "$PLACE/status/$1" ] || return 0
	tried=$(sed -n 's/^tried=//p' "$PLACE/status/$1")
	pause=$EVERY
	# Retry early only if no place got the copy. Otherwise, each retry would push an older copy out of the places that work.
	if grep -qx 'places=' "$PLACE/status/$1" && [ "$RETRY_SECONDS" -lt "$EVERY" ]; then
		pause=$RETRY_SECONDS
	fi
	[ "$(date +%s)" -ge "$((tried + pause))" ]
}

now() {
	local users volume name
	release
	users=$(in_use) || return 1
	if [ -z "$users" ]; then
		# Monitoring would take an empty line for a volume whose copy is late.
		rm -f "$PLACE/in_use"
		return 0
	fi
	put_file "$PLACE/in_use" 600 "$users" || true
	while read -r volume name; do
		if [ "${1-}" != due ] || is_due "$name"; then
			save "$volume" "$name" </dev/null
		fi
	done <"$PLACE/in_use"
}

loop() {
	while :; do
		# Docker may be restarting.
		now due || true
		sleep "$LOOK"
	done
}

main() { "$@"; }

main "$@"
