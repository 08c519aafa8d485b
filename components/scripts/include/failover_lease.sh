# The record and the lease: gives failover_rules.sh its facts, and acts on its decisions.
# shellcheck shell=sh disable=SC2154,SC2153,SC2034,SC2086

# learn EPOCH HOME STANDBY SPARE, while locked
learn() {
	[ "$1" -gt "$epoch" ] || return 0
	note spoke "$now" && note learned "$now" || return
	if [ "$2" != "$home" ]; then
		rm -f "$RUN/lease" "$RUN/wanted" "$RUN/closing" "$RUN"/synced.* "$RUN"/*.error
		[ "$2 $3 $4" != "$PHONE - $home" ] || [ "$home" = - ] || note took_over "$now"
	fi
	keep "$KEPT/record" "$*" && rm -f "$KEPT/resigned.$epoch" "$KEPT/armed.$epoch" && load
}

# Learns the record and the members from any manager.
view() {
	if may_open && is_open; then state=open; else state=closed; fi
	for manager in $(echo "$manager $MANAGERS" | awk '{ for (i = 1; i <= NF; i++) if (!seen[$i]++) print $i }'); do
		seen=$(call "$manager" view "$state") || continue
		members=$(echo "$seen" | sed 1d) record=$(echo "$seen" | head -n 1)
		locked learn $record
		note viewed '' && load
		# A swarm from a backup has an older record.
		[ "$role" != home ] || [ "${record%% *}" -ge "$epoch" ] || call "$manager" propose "$epoch" "$home" "$standby" "$spare"
		: "${contact_since:=$now}"
		contact=$((now - contact_since)) active=$(yes_or_no is_active "$PHONE")
		return
	done
	manager=$PHONE contact=-1 contact_since=''
}

# While locked, so that no lease is granted between the decision and the resignation.
decide() {
	synced=$(cat "$RUN/seeded.$epoch" 2>/dev/null)
	age "synced.$synced" && [ "$age" -lt "$PERIOD" ] || synced=''
	next=$(proposal | grep .) || return
	[ "$role" = home ] || keep "$KEPT/resigned.$epoch" '' || return
	echo "$((epoch + 1)) $next"
}

# Only the answer of a view counts, because a proposal may win although its request failed.
propose() {
	next=$(locked decide) && call "$manager" propose $next && view || return
	[ "$role" != standby ] || call "$home" learn $next
}

# resign EPOCH
resign() { [ "$epoch" = "$1" ] && keep "$KEPT/armed.$((epoch + 1))" '' && keep "$KEPT/resigned.$epoch" ''; }

grant() {
	learn "$@" && [ "$epoch $home" = "$1 $caller" ] && note spoke "$now" && note heard '' || return
	rm -f "$RUN/wanted"
	may_grant && { [ -e "$KEPT/armed.$epoch" ] || keep "$KEPT/armed.$epoch" ''; }
}

renew() {
	load
	[ "$role" = home ] || return
	may_renew_alone && note lease "$now" && return
	[ "$standby" != - ] && call "$standby" grant "$epoch" "$home" "$standby" "$spare" || return
	note lease "$now" && note spoke "$now"
}

# The kernel drops what these containers send after the lease's end, even if this program is frozen then.
fence() {
	[ -n "$containers" ] || return 0
	end=$(($(sed -n 's/^btime //p' /proc/stat) + now - lease_age + LEASE))
	for namespace in $(timeout "$PATIENCE" docker inspect --format '{{.NetworkSettings.SandboxKey}}' $containers); do
		[ "${namespace##*/}" = default ] || nsenter "-n$namespace" nft "add table inet cloudlet
add chain inet cloudlet lease { type filter hook output priority 0; policy drop; }
flush chain inet cloudlet lease
add rule inet cloudlet lease meta time < $end accept"
	done
}
