# Made by cloudlet, for a lab with scheduled backups. Copies volumes while no computer is on.
#   copies.sh loop             copies each volume that is in use here, or has changed, whenever that is due
#   copies.sh now              copies all of them now
# shellcheck shell=sh
. include/restic.sh
. include/sftp.sh
. include/volumes.sh
. include/origins.sh

# After a failure, the next try comes sooner than the next copy.
RETRY_SECONDS=900
# Besides the newest copies, one copy stays from each of so many days, weeks, months, and times when the volume shrank.
OLDER=3
# Docker names a volume that has no name by so many hex digits.
ANONYMOUS_NAME_LENGTH=64
# A phone that stores copies keeps this much for its own services. With less, `make status` calls its disk full.
KEEPER_SPARE_MB=200

# fingerprint FOLDER: differs after a change, even if the clock has gone back
fingerprint() { find "$1/" -exec stat -c %Z {} + 2>/dev/null | sort | sha256sum | cut -c 1-16; }

# After compare, prints the order of a new copy.
next_order() {
	printf '%s\n' "$listing" | awk -v n="$(date +%s)" '
	NF && $1 != "unread" && $13 >= n + 0 { n = $13 + 1 }
	END { printf "%.0f\n", n }'
}

# open_or_make REPOSITORY [OTHER]: makes it if needed, so that OTHER's data can be copied into it
open_or_make() {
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
	"$WRONG_PASSWORD")
		# The change fails if another phone makes it at the same time.
		if ! why=$(renew "$1") && ! attempt "$1" unlock >/dev/null; then
			echo "$why"
			return 1
		fi
		;;
	*)
		echo "$why"
		return 1
		;;
	esac
}

# set_aside REPOSITORY [OTHER]: puts a dot before the name of a repository that was damaged before it got a snapshot.
# Another phone may have replaced it meanwhile. So the damage is checked after the keys are read, and the new name has a
# key's id: a second phone that has seen the same keys finds that name taken.
set_aside() {
	local name="${1##*/}"
	local keys made
	can_browse "$1" || return 1
	keys=$(restic_ids "$1/keys") || return 1
	[ "$(open_or_make "$@")" = "$UNOPENABLE" ] || return 1
	made=$(restic_ids "$1/snapshots") || return 1
	[ -z "$made" ] || return 1
	browse "${1%/*}" "rename $name .$name.damaged-$(printf %.8s "$keys")" >/dev/null
}

# open_repository REPOSITORY [OTHER]: as open_or_make, but starts anew after a failed first backup
open_repository() {
	local why
	if why=$(open_or_make "$@"); then
		return 0
	fi
	if [ "$why" = "$UNOPENABLE" ] && set_aside "$@"; then
		open_or_make "$@"
	else
		echo "$why"
		return 1
	fi
}

# choose_method VOLUME FOLDER: sets $users, $COMMAND and $CHANGED for `volume.sh take`. A service's backup command needs
# a running container.
choose_method() {
	users=''
	export COMMAND='' CHANGED=''
	if [ -s "$PLACE/commands/$1" ]; then
		users=$(docker ps -q --filter "label=com.docker.swarm.service.name=$(head -n 1 "$PLACE/commands/$1")") || return
	fi
	if [ -n "$users" ]; then
		COMMAND=$(sed 1d "$PLACE/commands/$1")
		return
	fi
	users=$(docker ps -q --filter "volume=$1") || return
	if [ -z "$users" ]; then
		CHANGED=$(last_change "$2")
	fi
}

release() { sh "$PLACE/volume.sh" release >/dev/null || true; }

# copy VOLUME FOLDER REPOSITORY: a new copy of the volume's files
copy() {
	local status=0
	local tags
	export WITH_IMAGES=yes
	tags=$(stat -c '%u:%g,%a' "$2"),files=$(find "$2" -type f -size +0 -print0 2>/dev/null | tr -dc '\000' | wc -c)
	tags=$tags,origin=$origin,machine=$MACHINE,order=$order,fingerprint=$(fingerprint "$2")
	if ! choose_method "$1" "$2"; then
		echo "Docker on $PHONE does not answer"
		return 1
	fi
	# shellcheck disable=SC2086 # a list of containers
	attempt "$3" backup --host "$PHONE" --tag "$tags" --stdin-filename files.tar \
		--stdin-from-command -- sh "$PLACE/volume.sh" take "$1" $users || status=$?
	release
	return "$status"
}

# plan_retention <COPIES: prints `forget SNAPSHOT` for each copy that need not stay. It also prints `shrank BEFORE AFTER`
# with the times of two copies if this phone's volume lost half of its bytes or files between them, and is still that small.
# Nobody can see here whether a database is damaged, so the first copies of some days, weeks and months stay.
plan_retention() {
	# awk gets the copies phone by phone, the newest first. It knows a copy by the number of its line.
	grep -v '^unread ' | sort -k 2,2 -k 13,13nr -k 1,1r | awk -v keep="$KEEP" -v older="$OLDER" -v own="$PHONE" '
	function is_half(new, old) {
		return 2 * bytes[new] < bytes[old] + 0 || (files[new] != "-" && 2 * files[new] < files[old] + 0)
	}
	# Older lines come later, so the first copy of the period remains in `first`.
	function note_period(kind, name) {
		if ((phone, kind, name) in first || ++periods[phone, kind] <= older) first[phone, kind, name] = NR
	}
	NF {
		time[NR] = $1
		phone = $2
		id[NR] = $5
		bytes[NR] = $7
		files[NR] = $8
		if (++count[phone] <= keep) stays[NR] = 1
		day = int($9 / 86400)
		note_period("day", day)
		# Day 0 was a Thursday.
		note_period("week", int((day + 3) / 7))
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
	local found verdicts unwanted
	found=$(snapshots "$1")
	# Data that is behind replaces only its own backups.
	if [ -n "$newer$(printf '%s\n' "$found" | newest_lacking "$origin")" ]; then
		found=$(printf '%s\n' "$found" | awk -v origin="$origin" '$10 "-" $11 == origin')
	fi
	# Backups with a future date stay, as this clock may be the wrong one. Neither they, nor those that next_order could
	# not read, may push the new one out.
	verdicts=$(printf '%s\n' "$found" |
		awk -v latest="$(latest_plausible)" -v order="$order" '$9 + 0 <= latest + 0 && $13 + 0 <= order + 0' | plan_retention)
	unwanted=$(printf '%s\n' "$verdicts" | sed -n 's/^forget //p')
	if [ -n "$unwanted" ]; then
		# shellcheck disable=SC2086 # a list of snapshots
		attempt "$1" forget --prune $unwanted >/dev/null || true
	fi
	printf '%s\n' "$verdicts" | sed -n 's/^shrank //p'
}

# check_room REPOSITORY: after compare, fails and prints the reason if the copy may fill another phone's disk. Only
# restic can tell how much of a volume is new, so this counts what it has grown since its largest copy there.
check_room() {
	local free stored needed
	case $1 in
	sftp://cloudlet-copies@*) can_browse "$1" || return 0 ;;
	*) return 0 ;;
	esac
	free=$(browse "${1%/*}" df | awk '$1 $2 $3 ~ /^[0-9]+$/ && NF == 5 { print $3 }')
	# restic has the better words for a phone that cannot be asked.
	[ -n "$free" ] || return 0
	stored=$(printf '%s\n' "$listing" | awk -v here="$1" '$6 == here && $7 > n + 0 { n = $7 } END { printf "%.0f\n", n / 1024 }')
	needed=$(((kilobytes > stored ? kilobytes - stored : 0) / 1024 + KEEPER_SPARE_MB))
	if [ $((free / 1024)) -lt "$needed" ]; then
		echo "its disk is full, or would be: the backup needs $needed MB free, and it has $((free / 1024)) MB"
		return 1
	fi
}

# copy_to VOLUME FOLDER REPOSITORY FIRST: reads the volume only if FIRST is empty. Otherwise it takes the copy from the
# repository FIRST, so that the service pauses only once. If it fails, it prints the reason.
copy_to() {
	check_room "$3" || return
	# Two `restic init` at the same time both succeed, and damage the repository for good. Another run may be at work:
	# `copies.sh now`, or a subshell that has survived OpenRC's stop.
	(flock 9 && open_repository "$3" "$4") 9<"$PLACE" || return
	if [ -n "$4" ]; then
		attempt "$3" copy --from-repo "$4" --from-password-file "$PLACE/password"
	elif ! copy "$1" "$2" "$3"; then
		# A service that has started meanwhile can be paused now.
		[ -n "$CHANGED" ] && [ "$(last_change "$2")" != "$CHANGED" ] && copy "$1" "$2" "$3"
	fi
}

# Prints the places that may get this phone's copies. The other places are only read.
targets() { head -n "$TARGETS" "$PLACE/places" | awk -v own="$PHONE" '$1 != own'; }

# save VOLUME NAME FOLDER: after compare, copies the volume to as many places as it needs, and writes down how that
# went. NAME is what its repositories are called.
save() {
	local first=''
	local there=''
	local count=0
	local failed=''
	local shrank=''
	local folder="$3"
	local name url why times now made order
	order=$(next_order)
	kilobytes=$(copy_kilobytes "$folder")
	while read -r name url; do
		[ -n "$url" ] || continue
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
	done <<-END
		$(targets)
	END
	now=$(date +%s)
	made=$(sed -n 's/^made=//p' "$PLACE/status/$2" 2>/dev/null || true)
	if [ "$count" -gt 0 ]; then
		made=$now
		put_file "$PLACE/shrank/$2" 600 "$shrank" || true
	elif [ -z "$failed" ]; then
		failed="there is no second phone to back up to; write one, or an address, into backup.to"
	fi
	printf 'tried=%s\nmade=%s\nplaces=%s\nfailed=%s\n' "$now" "$made" "$there" "$failed" >"$PLACE/status/$2.new"
	mv "$PLACE/status/$2.new" "$PLACE/status/$2"
}

# is_elsewhere VOLUME: whether its files are on a server
is_elsewhere() {
	local driver
	driver=$(docker volume inspect --format '{{.Driver}} {{index .Options "type"}}' "$1" 2>/dev/null) || return 1
	case $driver in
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
		# Pulumi's state has a folder's versions.
		case $volume in
		*_dir[-_]*.release) continue ;;
		esac
		task=${task#*.}
		case ${task%%.*} in
		*[!0-9]*) printf '%s %s\n' "$volume" "$volume@$PHONE" ;;
		*) printf '%s %s\n' "$volume" "$volume" ;;
		esac
	done | sort -u
}

# has_passed SECONDS [TIME]
has_passed() { [ -z "${2-}" ] || [ "$(date +%s)" -ge "$(($2 + $1))" ] || [ "$2" -gt "$(latest_plausible)" ]; }

# is_due NAME
is_due() {
	local pause="$EVERY"
	[ -s "$PLACE/status/$1" ] || return 0
	# Retry early only if no place got the copy. Otherwise, each retry would push an older copy out of the places that work.
	if grep -qx 'places=' "$PLACE/status/$1" && [ "$RETRY_SECONDS" -lt "$EVERY" ]; then
		pause=$RETRY_SECONDS
	fi
	has_passed "$pause" "$(sed -n 's/^tried=//p' "$PLACE/status/$1")"
}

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
	if is_replaced "$1" "$2"; then
		return 1
	fi
	last=$(compared "$1" origin)
	[ -z "$last" ] || [ "$last" = "$(origin_of "$2")" ] || return 1
	! is_due "$1" || ! has_passed "$EVERY" "$(cat "$PLACE/resting/$1" 2>/dev/null)"
}

# is_comparison_due NAME: whether it is time to ask the places that could not be read again
is_comparison_due() { [ -n "$(compared "$1" unread)" ] && has_passed "$RETRY_SECONDS" "$(compared "$1" tried)"; }

# visit VOLUME NAME running|idle [due]. For an idle volume that needs no copy, `resting` has the time of that finding.
visit() {
	local resting="$PLACE/resting/$2"
	local folder inode
	folder=$(folder_of "$1") || return 0
	inode=$(inode_of "$folder") || true
	if [ "${4-}" = due ] && may_wait "$2" "$folder"; then
		if is_comparison_due "$2"; then
			compare "$2" "$folder"
		fi
	else
		compare "$2" "$folder"
		if [ "$3" = running ] || is_ahead "$2" "$folder"; then
			rm -f "$resting"
			save "$1" "$2" "$folder"
		else
			put_file "$resting" 600 "$(date +%s)" || true
		fi
	fi
	# On a full disk, put_file ends its shell.
	(put_file "$PLACE/folders/$2" 600 "$inode") || true
}

# list_volumes: as in_use, with the word `running`; then the other declared volumes that have files here, with `idle`
list_volumes() {
	local running root volume name
	running=$(in_use) || return 1
	root=$(docker_root '')
	printf '%s\n' "$running" | sed -n 's/..*/& running/p'
	while read -r volume name; do
		if printf '%s\n' "$running" | cut -d ' ' -f 1 | grep -qxF -e "$volume"; then
			continue
		fi
		if [ -n "$(find "$root/volumes/$volume/_data/" -mindepth 1 -maxdepth 1 2>/dev/null | head -n 1)" ]; then
			echo "$volume $name idle"
		fi
	done <"$PLACE/declared"
}

# note_in_use <VOLUMES: tells `make status` and monitoring which volumes need new copies
note_in_use() {
	local needed volume name state
	needed=$(while read -r volume name state; do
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

now() {
	local found volume name state
	release
	found=$(list_volumes) || return 1
	printf '%s\n' "$found" | note_in_use
	[ -n "$found" ] || return 0
	while read -r volume name state; do
		visit "$volume" "$name" "$state" "${1-}" </dev/null
	done <<-END
		$found
	END
	printf '%s\n' "$found" | note_in_use
}

loop() {
	# The other phones get this phone's key in the same `up`, but perhaps later.
	if rm "$PLACE/new-keys" 2>/dev/null; then
		sleep "$LOOK"
	fi
	while :; do
		# Docker may be restarting.
		now due || true
		sleep "$LOOK"
	done
}

main() { "$@"; }

main "$@"
