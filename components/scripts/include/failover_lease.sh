# The record and the lease: gives failover_rules.sh its facts, and acts on its decisions.
# shellcheck shell=sh disable=SC2154,SC2153,SC2034,SC2086

# learn EPOCH HOME STANDBY SPARE, while locked
learn() {
	[ "$1" -gt "$epoch" ] || return 0
	note spoke "$now" && note learned "$now" || return
	rm -f "$RUN/down" "$RUN/unfit"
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
		track down is_ready "$PHONE"
		track unfit can_take_over
		return
	done
	rm -f "$RUN/down" "$RUN/unfit"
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

# fence_rules END: for nft. `meta time` needs Linux 5.4.
fence_rules() {
	echo "add table inet cloudlet"
	echo "add chain inet cloudlet lease { type filter hook output priority 0; policy drop; }"
	echo "flush chain inet cloudlet lease"
	echo "add rule inet cloudlet lease meta time < $1 accept"
}

require_fence() {
	refusal=$(nft --check "$(fence_rules "$(date +%s)")" 2>&1) && return
	die "$PHONE cannot fence the containers of $STACK, because nft refuses a rule with meta time, which needs" \
		"Linux 5.4: $(echo "$refusal" | head -n 1)"
}

# The kernel drops what these containers send after the lease's end, even if this program is frozen then.
fence() {
	[ -n "$containers" ] || return 0
	end=$(($(sed -n 's/^btime //p' /proc/stat) + now - lease_age + LEASE))
	failure=''
	for namespace in $(timeout "$PATIENCE" docker inspect --format '{{.NetworkSettings.SandboxKey}}' $containers); do
		[ "${namespace##*/}" != default ] || continue
		# A container that ends meanwhile takes its namespace along.
		if ! refusal=$(nsenter "-n$namespace" nft "$(fence_rules "$end")" 2>&1) && nsenter "-n$namespace" true; then
			failure=$(echo "${refusal:-nft failed}" | head -n 1)
		fi
	done
	if [ -n "$failure" ]; then note fence.error "$failure"; else rm -f "$RUN/fence.error"; fi
}
