# Makes the repositories of scheduled backups, checks their room, and deletes their old backups. Needs include/restic.sh,
# include/sftp.sh and include/origins.sh.
# shellcheck shell=sh

# Besides the newest copies, one copy stays from each of so many days, weeks, months, and times when the volume shrank.
OLDER=3
# A phone that stores copies keeps this much for its own services. With less, `make status` calls its disk full.
KEEPER_SPARE_MB=200

# compare sets these, for one volume.
listing='' origin='' newer=''
# The caller sets the order of the new backup, and the volume's size.
order=0 kilobytes=0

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
			attempt "$1" init --from-repo "$2" --from-password-file "$KEY_FILE" --copy-chunker-params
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

# times_of_updates NAME: prints the times of the volume's backups that stand in for the copies of its updates
times_of_updates() { cat "$(docker_root '')/volumes/$1".moved-*/"$SCHEDULED" 2>/dev/null | tr '\n' ' '; }

# plan_retention [TIMES_THAT_STAY] <COPIES: prints `forget SNAPSHOT` for each copy that need not stay. It also prints `shrank BEFORE AFTER`
# with the times of two copies if this phone's volume lost half of its bytes or files between them, and is still that small.
# Nobody can see here whether a database is damaged, so the first copies of some days, weeks and months stay.
plan_retention() {
	# awk gets the copies phone by phone, the newest first. It knows a copy by the number of its line.
	grep -v '^unread ' | sort -k 2,2 -k 13,13nr -k 1,1r | awk -v keep="$KEEP" -v older="$OLDER" -v own="$PHONE" -v needed="${1-}" '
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
		if (++count[phone] <= keep || index(needed, substr($1, 1, 19))) stays[NR] = 1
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

# thin_out REPOSITORY: fails unless it lists the backup with $order. Then deletes the copies that need not stay, and prints
# the lines `shrank` and `unread`.
thin_out() {
	# shellcheck disable=SC2034 # for parse_snapshots
	local with_unused=yes
	local found verdicts unwanted unused
	found=$(snapshots "$1")
	if ! printf '%s\n' "$found" | awk -v order="$order" -v own="$PHONE" '$2 == own && $13 == order { n++ } END { exit !n }'; then
		printf '%s\n' "$found" | sed -n 's/^unread //p' | grep . || echo "it does not list the new backup"
		return 1
	fi
	unused=$(printf '%s\n' "$found" | sed -n 's/^unused //p')
	# The other half of a backup may only be unreadable for now.
	if printf '%s\n' "$found" | grep '^unread '; then
		unused=''
	fi
	found=$(printf '%s\n' "$found" | grep -v '^unused ')
	# Data that is behind replaces only its own backups.
	if [ -n "$newer$(printf '%s\n' "$found" | newest_lacking "$origin")" ]; then
		found=$(printf '%s\n' "$found" | awk -v origin="$origin" '$10 "-" $11 == origin')
	fi
	# Backups with a future date stay, as this clock may be the wrong one. Neither they, nor those that next_order could
	# not read, may push the new one out.
	verdicts=$(printf '%s\n' "$found" |
		awk -v latest="$(latest_plausible)" -v order="$order" '$9 + 0 <= latest + 0 && $13 + 0 <= order + 0' |
		plan_retention "$(times_of_updates "${1##*/}")")
	unwanted=$(printf '%s\n' "$verdicts" | sed -n 's/^forget //p' | tr + ' ')
	if [ -n "$unwanted$unused" ]; then
		# shellcheck disable=SC2086 # lists of snapshots
		attempt "$1" forget --prune $unwanted $unused >/dev/null || true
	fi
	printf '%s\n' "$verdicts" | sed -n '/^shrank /p'
}

# free_mb_at REPOSITORY: prints nothing if its server cannot be asked
free_mb_at() {
	can_browse "$1" || return 0
	browse "${1%/*}" df | awk '$1 $2 $3 ~ /^[0-9]+$/ && NF == 5 { printf "%.0f\n", int($3 / 1024) }'
}

# check_room PLACE REPOSITORY passes|whole: after compare, fails and prints the reason if the copy may fill a phone's disk.
# Only restic can tell how much of a volume is new, so this counts what it has grown since its largest copy of that form.
check_room() {
	local free stored needed
	case $2 in
	sftp://cloudlet-copies@*) free=$(free_mb_at "$2") ;;
	*) return 0 ;;
	esac
	# restic has the better words for a phone that cannot be asked.
	[ -n "$free" ] || return 0
	stored=$(printf '%s\n' "$listing" | awk -v here="$2" -v form="$3" '
		$6 == here && ($15 == "-") == (form == "whole") && $7 > n + 0 { n = $7 }
		END { printf "%.0f\n", n / 1024 }')
	needed=$(((kilobytes > stored ? kilobytes - stored : 0) / 1024 + KEEPER_SPARE_MB))
	# The first backup on the volume's own disk must leave the room for a pre-update backup.
	if [ "$1" = "$PHONE" ] && [ "$stored" -eq 0 ]; then
		needed=$((needed + kilobytes / 1024))
	fi
	[ "$free" -lt "$needed" ] || return 0
	if [ "$1" = "$PHONE" ]; then
		echo "no room on its own disk: the backup needs $needed MB free, and it has $free MB"
	else
		echo "its disk is full, or would be: the backup needs $needed MB free, and it has $free MB"
	fi
	return 1
}

# explain REPOSITORY REASON: prints the reason, and asks the server whether a failed write met a full disk
explain() {
	local free=''
	if [ "$2" = "$CANNOT_WRITE" ]; then
		free=$(free_mb_at "$1")
	fi
	if [ -z "$free" ]; then
		printf '%s\n' "$2"
	elif [ "$free" -lt "$FULL_DISK_MB" ]; then
		echo "its disk is full"
	else
		echo "it cannot write although it has $free MB free, so its disk is read-only or damaged"
	fi
}
