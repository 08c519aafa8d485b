# The rules of failover. They read only variables, so tests run them without phones
# (docs/internals/decisions/16-failover.md). Times are seconds of the phone's uptime.
#   home standby spare   the record that the phone knows; - is no phone. The spare has left the pair last
#   role                 home, standby or none
#   silence              since the home and the standby last spoke, or since this phone learned the record
#   contact              for which a manager has answered without a break; -1 if none answers
#   lease_age            since the home asked for its last lease
#   lag                  since the home last knew that the standby has all data
#   resigned             yes: the phone has proposed a different home, and gives up its role in this record
#   armed                yes: the home has spoken to this standby under this record, and the standby has a snapshot
#   heard, viewed        yes: the home has spoken, or a manager has answered, since this phone's boot
#   active               yes: Swarm may start tasks on this phone
#   synced               a phone that is to become the standby, and has just got a snapshot
#   wanted               the phone that the user has chosen as the home
# shellcheck shell=sh disable=SC2154,SC2034

LEASE=$((8 * TICK))
# Longer than the lease, so that the old home has stopped when the new one starts.
TAKEOVER=$((11 * TICK))
# Shorter than the lease, so that a dead standby stops nothing.
ALONE=$((3 * TICK))
# After a router's reboot, the home gets this time to speak before the standby acts.
SETTLE=$((4 * TICK))
PERIOD=$((6 * TICK))
LATE=$((30 * TICK))

may_grant() { [ "$role" = standby ] && [ "$resigned" = no ]; }

# Without a standby, no phone takes over by itself.
may_renew_alone() { [ "$standby" = - ] && [ "$viewed" = yes ]; }

may_serve() { [ "$role" = home ] && [ "$resigned" = no ] && [ "$lease_age" -lt "$LEASE" ]; }

may_take_over() {
	[ "$silence" -ge "$TAKEOVER" ] && [ "$active" = yes ] || return 1
	[ "$wanted" != "$PHONE" ] || return 0
	[ "$role" = standby ] && [ "$armed" = yes ] && [ "$contact" -ge "$SETTLE" ] || return 1
	# After a power cut of all phones, the home may only be slow to boot.
	[ "$heard" = yes ] || [ "$silence" -ge $((3 * TAKEOVER)) ]
}

# Prints the next record that this phone proposes: home, standby and spare. Mostly it prints nothing.
proposal() {
	[ "$contact" -ge 0 ] || return 0
	if [ "$role" != home ]; then
		if may_take_over; then echo "$PHONE - $home"; fi
	elif [ "$resigned" = yes ]; then
		echo "$standby $PHONE -"
	elif [ -n "$synced" ]; then
		if [ "$synced" = "$spare" ]; then echo "$PHONE $synced -"; else echo "$PHONE $synced $spare"; fi
	elif [ "$standby" != - ] && [ "$contact" -ge "$TICK" ]; then
		if [ "$silence" -ge "$ALONE" ] || [ "$lag" -ge "$LATE" ]; then echo "$PHONE - $standby"; fi
	fi
}
