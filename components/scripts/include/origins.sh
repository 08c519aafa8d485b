# Compares a volume with its scheduled backups. components/storage/backups/backup_lineage.py explains origins.
# Needs include/restic.sh and include/volumes.sh.
# shellcheck shell=sh

CLOCK_SKEW_SECONDS=60
# For awk: whether data with the origin AS_OF-BRANCH lacks a backup that the branch OTHER made at the time MADE. What an
# older branch backs up after its replacement does not count: that is a phone that was given up, and has come back.
LACKS="function lacks(as_of, branch, made, other) {
	return other != branch && made > as_of && (other > branch || made <= branch + $CLOCK_SKEW_SECONDS)
}"

# A later time shows that a clock was wrong, or that this one is.
latest_plausible() { echo $(($(date +%s) + CLOCK_SKEW_SECONDS)); }

# all_snapshots NAME [PHONE] <PLACES: as snapshots, for these places. First come the lines `unread PLACE: REASON`.
all_snapshots() {
	local name url
	while read -r name url; do
		[ -n "$url" ] || continue
		snapshots "$url/$1" "${2-}" | NAME=$name awk '$1 == "unread" { $1 = "unread " ENVIRON["NAME"] ":" } 1'
	done | in_order -r
}

# mark_behind <SNAPSHOTS: appends to each backup its AS_OF for a restore, and `behind` if it lacks an earlier backup.
# AS_OF is the backup's date, or the later one that a wrong clock gave to an earlier backup, once that date has come.
mark_behind() {
	in_order | awk -v latest="$(latest_plausible)" "$LACKS"'
	NF && $1 != "unread" {
		origin = $10 "-" $11
		while ($10 != "-" && checked[origin] < count) {
			earlier = ++checked[origin]
			if (lacks($10 + 0, $11 + 0, made[earlier], branches[earlier])) is_behind[origin] = 1
		}
		made[++count] = $9 + 0
		branches[count] = $11 + 0
		if ($9 + 0 > reached + 0 && $9 + 0 <= latest + 0) reached = $9
		$0 = $0 " " (reached + 0 > $9 + 0 ? reached : $9)
		if (origin in is_behind) $0 = $0 " behind"
	}
	NF' | in_order -r
}

# newest_lacking ORIGIN <SNAPSHOTS: prints the time of the newest backup that data with this origin lacks
newest_lacking() {
	awk -v as_of="${1%-*}" -v branch="${1#*-}" "$LACKS"'
	NF && $1 != "unread" && lacks(as_of + 0, branch + 0, $9 + 0, $11 + 0) && !found++ { print $1 }'
}

# shellcheck disable=SC2153 # from volumes.sh
origin_of() { grep -sx '[0-9][0-9]*-[0-9][0-9]*' "${1%/*}/$ORIGIN" || true; }

# compared NAME KEY: a value of the last comparison
compared() { sed -n "s/^$2=//p" "$PLACE/compared/$1" 2>/dev/null || true; }

# compare NAME FOLDER: sets $listing, $origin and $newer, and writes down the result for `make status`
compare() {
	local now as_of branch unread
	listing=$(all_snapshots "$1" <"$PLACE/places")
	now=$(date +%s)
	origin=$(origin_of "$2")
	if [ -z "$origin" ]; then
		# The clock of the phone that made a backup may have been ahead.
		as_of=$(printf '%s\n' "$listing" | awk -v n="$now" '$1 != "unread" && $9 > n + 0 { n = $9 } END { print n }')
		branch=$(grep -s . "${2%/*}/$GENERATION") || branch=0
		origin=$as_of-$branch
		# Docker has made the volume anew, as after `docker volume rm`, so its generation is gone, too.
		if [ "$branch" = 0 ] && [ ! -e "${2%/*}/$ORIGIN" ] && compared "$1" origin | grep -q -e '-[1-9]'; then
			origin=0-$now
		fi
		# A full disk or store must not end the backups.
		echo "$origin" >"${2%/*}/$ORIGIN" || true
	fi
	newer=$(printf '%s\n' "$listing" | newest_lacking "$origin")
	unread=$(printf '%s\n' "$listing" | unread_places)
	if [ -n "$unread" ] && [ "$(compared "$1" origin)" = "$origin" ]; then
		# What an earlier comparison has seen still holds.
		newer=${newer:-$(compared "$1" newer)}
		if [ -z "$(compared "$1" unread)" ]; then
			unread=''
		fi
	fi
	(put_file "$PLACE/compared/$1" 600 "$(printf '%s\n' "origin=$origin" "tried=$now" "newer=$newer" "unread=$unread")") || true
}

unread_places() { sort | awk 'sub(/^unread /, "") { printf "%s%s", (n++ ? "; " : ""), $0 }'; }
