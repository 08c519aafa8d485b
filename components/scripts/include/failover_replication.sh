# The home sends snapshots, and a standby receives them (programs/failover.sh).
# shellcheck shell=sh disable=SC2154,SC2153

# Over a connection of its own, so that no lease waits behind the data.
send() {
	btrfs -q subvolume snapshot -r "$STORE/live" "$STORE/snapshots/$id" || return 2
	btrfs -q send ${parent:+-p "$STORE/snapshots/$parent"} "$STORE/snapshots/$id" |
		ssh -F "$PLACE/ssh_config" -CS none -oServerAliveInterval=15 "$target" receive "$STACK" "$id" &&
		locked keep "$STORE/pins/sent.$target" "$id"
}

# replicate PHONE: gives it the present data
replicate() {
	target=$1 began=$now
	parent=$(call "$target" latest "$epoch" "$home" "$standby" "$spare") || return
	[ -n "$parent" ] && [ "$(subvolume_fact "snapshots/$parent" Flags 2>/dev/null)" = readonly ] || parent=''
	if ! is_unchanged_since "$parent"; then
		read -r id </proc/sys/kernel/random/uuid
		note "in_flight.to.$target" "$(printf '%s\n' "$id" "$parent")" && send
		status=$?
		# ssh ends with 255 if the connection broke. A different failure, such as a full store, would come again.
		[ "$status" -ne 1 ] || note "refused.$target" "$now"
		rm -f "$RUN/in_flight.to.$target" && locked prune
		[ "$status" -eq 0 ] || return
	fi
	note "synced.$target" "$began"
}

# Sends to the first phone that would be a better standby. One that was off the wifi, or on which Swarm starts no
# task, gets a period to return.
seed_standby() {
	others=$FITTING
	if [ "$standby" = - ]; then
		[ "$spare" = - ] || [ "$silence" -ge "$PERIOD" ] || others=''
	elif is_among "$standby" "$FITTING" && ! is_drained "$standby" && ! has_lasted unfit "$PERIOD"; then
		others=''
	fi
	for candidate in ${wanted:-$spare $others}; do
		if ! is_active "$candidate" || is_among "$candidate" "$PHONE $standby"; then continue; fi
		age "refused.$candidate"
		[ "$age" -ge $((3 * LATE)) ] || { echo "the last snapshot for $candidate failed; its store may be full" >&2 && continue; }
		# The first transfer may be long, so a short one follows.
		replicate "$candidate" && load && replicate "$candidate" && note "seeded.$epoch" "$candidate" && return
	done
	[ "$standby" != - ] || [ -s "$RUN/search.new" ] || echo "no other phone that fits is ready" >&2
	[ "$standby" != - ] && [ "${wanted:-$standby}" = "$standby" ]
}

is_from_home() { [ "$home" = "$caller" ] && [ "$resigned" = no ] && [ ! -d "$STORE/live" ]; }

# A phone that could not take over takes no snapshot, so that the home looks for a different standby.
answer_latest() {
	is_looping || die "the service cloudlet-failover does not run on $PHONE"
	locked learn "$@" || return
	load
	is_from_home || return
	[ "$role" = standby ] || require_fence
	# A store that cannot grow still takes snapshots.
	locked make_store || has_store || return
	pinned latest || true
}

# keep_other_generations ID: a snapshot replaces the one before it only if it descends from that one
keep_other_generations() {
	earlier=$(pinned latest) || return 0
	# The home had the earlier snapshot, and sent only the changes.
	[ "$(subvolume_fact "snapshots/$1" 'Parent UUID')" = - ] || return 0
	for stored in "$STORE/snapshots/$earlier"/*; do
		volume=${stored##*/}
		if [ "$(generation_in "snapshots/$earlier" "$volume")" != "$(generation_in "snapshots/$1" "$volume")" ]; then
			set_aside "$volume" "$stored/_data" || return
		fi
	done
}

accept() {
	is_from_home || return
	keep "$STORE/pins/latest" "$1" || return
	rm -f "$KEPT/generation" || return
	prune
}

# sshd notices a broken connection only after hours.
end_receiver() {
	earlier=$(cat "$RUN/receiver" 2>/dev/null) && grep -qs "$STORE/snapshots" "/proc/$earlier/cmdline" && kill -9 "$earlier"
	rm -f "$RUN/receiver" "$RUN/in_flight._received"
}

# answer_receive ID <STREAM. btrfs makes the snapshot read-only when the stream is complete.
answer_receive() {
	is_from_home && has_store || return
	end_receiver
	note in_flight._received "$1" && locked prune || return
	if sh -c 'echo $$ >"$1" && exec btrfs -q receive --chroot "$2"' sh "$RUN/receiver" "$STORE/snapshots" &&
		[ "$(subvolume_fact "snapshots/$1" Flags)" = readonly ] && btrfs -q filesystem sync "$STORE" &&
		(keep_other_generations "$1"); then
		locked accept "$1"
	else
		btrfs -q subvolume delete "$STORE/snapshots/$1" 2>/dev/null
		return 1
	fi
}
