#!/bin/sh
# Made by cloudlet, for stacks with `failover: true`. The home of a stack sends snapshots of its volumes to a
# standby, and serves only while it has a lease from that standby. Swarm keeps the record of both.
#   failover.sh loop            looks after all protected stacks
#   failover.sh answer PHONE    answers the request of another phone; sshd starts it
#   failover.sh on STACK ...    runs one function for a stack
# shellcheck disable=SC2153,SC2034,SC2086
set +e
PLACE=/var/lib/cloudlet-failover
# shellcheck source=/dev/null
. "$PLACE/settings"
. include/failover_rules.sh
. include/failover_protocol.sh
. include/failover_lease.sh
. include/failover_replication.sh
. include/store.sh

# In the place of the standby: the volumes are to be plain again.
OFF=_off
contact=-1 contact_since='' members='' containers='' active=no manager=$PHONE

# $KEPT outlives a boot.
use_stack() {
	KEPT=$PLACE/stacks/$1
	[ -s "$KEPT/settings" ] || die "$PHONE does not protect $1"
	# shellcheck source=/dev/null
	. "$KEPT/settings"
	locate_store "$1"
	load
}

note() { echo "$2" >"$RUN/$1.new" && mv "$RUN/$1.new" "$RUN/$1"; }

# age NAME: sets $age to the seconds since that note; without one, to a very long time
age() {
	age=-1000000
	[ ! -s "$RUN/$1" ] || read -r age <"$RUN/$1"
	age=$((now - age))
}

# track NAME COMMAND...: notes since when the command fails
track() {
	tracked=$1
	shift
	if "$@"; then
		rm -f "$RUN/$tracked"
	elif [ ! -e "$RUN/$tracked" ]; then
		note "$tracked" "$now"
	fi
}

# has_lasted NAME SECONDS: whether the command of `track` has failed for so long
has_lasted() { [ -e "$RUN/$1" ] && age "$1" && [ "$age" -ge "$2" ]; }

# sshd answers for this phone also while the loop is stopped or hangs.
is_looping() {
	age ticked
	[ "$age" -lt $((3 * PERIOD)) ] && kill -0 "$(cat "$RUN/loop.pid")" 2>/dev/null
}

# Reads what the rules need. The time comes first: if the phone freezes here, a lease only gets shorter.
load() {
	read -r now _ </proc/uptime
	now=${now%.*} epoch=0 home=- standby=- spare=- role=none wanted='' resigned=no armed=no heard=no viewed=no
	[ ! -s "$KEPT/record" ] || read -r epoch home standby spare <"$KEPT/record"
	case $PHONE in "$home") role=home ;; "$standby") role=standby ;; esac
	[ ! -s "$RUN/wanted" ] || read -r wanted <"$RUN/wanted"
	[ ! -e "$KEPT/resigned.$epoch" ] || resigned=yes
	[ ! -e "$KEPT/armed.$epoch" ] || [ ! -s "$STORE/pins/latest" ] || armed=yes
	[ ! -e "$RUN/heard" ] || heard=yes
	[ ! -e "$RUN/viewed" ] || viewed=yes
	[ -e "$RUN/spoke" ] || note spoke "$now"
	age spoke && silence=$age
	age lease && lease_age=$age
	age learned && lag=$age
	age "synced.$standby" && lag=$((age < lag ? age : lag))
}

locked() { (flock 8 && load && "$@") 8>"$RUN/mutex"; }

# job NAME COMMAND...: in the background, unless a job of this name runs
job() {
	(
		flock -n 9 && output=$RUN/$1 && shift && load || exit
		("$@") 2>"$output.new" && : >"$output.new"
		mv "$output.new" "$output.error"
	) 9>"$RUN/$1.lock" &
}

# is_among WORD LIST
is_among() { case " $2 " in *" $1 "*) ;; *) return 1 ;; esac; }

is_active() { is_among "$1" "$FITTING" && is_among "$1/ready/active" "$members"; }

is_drained() { is_among "$1/ready/drain" "$members"; }

is_ready() { case $members in *" $1/ready/"*) ;; *) return 1 ;; esac; }

can_take_over() { [ "$standby" = - ] || is_active "$standby"; }

# Swarm starts no task on a phone that it calls down, such as one that has left it.
must_hand_over() { is_drained "$PHONE" || has_lasted down "$TAKEOVER"; }

may_open() { may_serve && [ ! -e "$RUN/closing" ]; }

# The live store appears only when it has its generation.
make_live() {
	new=$STORE/live.new
	[ ! -d "$new" ] || btrfs -q subvolume delete "$new" || return
	btrfs -q subvolume snapshot "$STORE/snapshots/$(pinned latest)" "$new" || return
	generation=$(cat "$KEPT/generation" 2>/dev/null || echo 0)
	for stored in "$new"/*; do
		if [ -d "$stored" ] && [ "$generation" -gt "$(generation_in live.new "${stored##*/}")" ]; then
			echo "$generation" >"$stored/$GENERATION" || return
		fi
	done
	mv "$new" "$STORE/live" && sync -f "$STORE" && rm -f "$KEPT/generation"
}

open_volumes() {
	end_receiver
	[ -d "$STORE/live" ] || make_live || return
	# The old home has this snapshot, too, so it needs only the changes.
	[ ! -e "$STORE/pins/latest" ] || mv "$STORE/pins/latest" "$STORE/pins/sent._old"
	drop_removed_volumes "$VOLUMES" || return
	for volume in $(all_volumes); do
		[ -e "$DOCKER/$volume/$PROTECTED" ] ||
			{ seal "$volume" && locked may_open && mount --bind "$STORE/live/$volume" "$DOCKER/$volume"; } || return
	done
}

# Stops the services, and gives the standby their last writes.
hand_over() {
	note closing '' && close_volumes && (flock 7 && replicate "$standby") 7>"$RUN/transfer.lock" && locked resign "$epoch"
	status=$?
	rm -f "$RUN/closing" "$RUN/wanted"
	return "$status"
}

# On a phone that was the home. Writes that the new home never got stay as volumes of their own.
step_down() {
	# adopt makes `live` before it writes the record, so the role counts only after its mutex is free.
	locked true && load && [ "$role" != home ] && close_volumes || return
	sent=$(pinned "sent.$home" || pinned sent._old)
	is_unchanged_since "$sent" || set_all_aside live || return
	[ -z "$sent" ] || keep "$STORE/pins/latest" "$sent" || return
	rm -f "$STORE"/pins/sent.* "$RUN"/in_flight.*
	btrfs -q subvolume delete "$STORE/live" && locked prune
}

switch_off() {
	close_volumes || return
	drop_removed_volumes '' || return
	for volume in $(all_volumes); do unseal "$volume" || return; done
	btrfs -q subvolume delete -c "$STORE/live"
}

# is_due NAME: true once in each period
is_due() { age "$1" && [ "$age" -ge $((PERIOD - TICK / 2)) ] && note "$1" "$now"; }

# The services run, the standby keeps up, and no change of the pair is under way.
is_settled() {
	[ -n "$containers" ] && [ "$lag" -lt "$LATE" ] || return
	[ -z "$wanted" ] && [ "$resigned" = no ] || return
	[ ! -e "$RUN/seeded.$epoch" ] && [ ! -e "$RUN/down" ] && [ ! -e "$RUN/unfit" ]
}

tick_as_home() {
	if ! may_serve && { is_open || [ -n "$containers" ]; }; then job data close_volumes; fi
	# A home without its data or its Docker is silent, so that the standby takes over.
	if ! { has_store && { [ -d "$STORE/live" ] || [ -s "$STORE/pins/latest" ]; } && containers=$(users $VOLUMES); }; then
		view
		return
	fi
	# While all is well, the managers are seldom asked.
	if renew && is_settled && ! is_due look; then
		contact=-1 contact_since=''
	else
		view && propose
		renew
	fi
	load && fence
	may_open && [ "$standby" != "$OFF" ] || return
	if ! is_open; then
		job data open_volumes
		wait_for 1 is_open && view
		return
	fi
	if [ "$contact" -ge 0 ] && must_hand_over; then wanted=${wanted:-$standby}; fi
	if [ "$wanted" = "$standby" ] && is_active "$standby" && [ "$lease_age" -lt "$TICK" ]; then
		job data hand_over
	elif [ "$standby" != - ] && is_due send; then
		job transfer replicate "$standby"
		# Other pins would keep old data for ever.
		find "$STORE/pins" -name 'sent.*' ! -name "sent.$standby" -mmin +60 -delete
	fi
	! is_due seed || job search seed_standby
}

pull_images() {
	for manager in $MANAGERS; do images=$(call "$manager" images) && note images "$images" && break; done
	for image in $images; do docker image inspect "$image" || docker pull -q "$image"; done >/dev/null 2>&1
}

tick() {
	load
	[ ! -e "$IMAGE" ] || has_store || locked mount_store
	if [ "$role/$standby" = "home/$OFF" ]; then
		[ ! -d "$STORE/live" ] || job data switch_off
	elif [ "$role" = home ]; then
		tick_as_home
	elif [ "$wanted" = "$PHONE" ] || { [ "$role" = standby ] && [ "$silence" -ge $((2 * TICK)) ]; }; then
		view && propose
		[ "$role" != home ] || [ "$standby" = "$OFF" ] || tick_as_home
	else
		contact=-1 contact_since=''
		[ "$role" != standby ] || ! is_due pull || job download pull_images
	fi
	[ "$role" = home ] || [ ! -d "$STORE/live" ] || job data step_down
	! is_due measure || note report "$(report)"
}

watch_stack() {
	use_stack "$1"
	rm -f "$RUN/closing" "$RUN/down" "$RUN/unfit" "$RUN"/refused.* "$RUN"/in_flight.to.*
	note loop.pid "$$"
	[ -e "$RUN/learned" ] || note learned "$now"
	while :; do
		load && due=$((now + TICK))
		note ticked "$now"
		tick 2>"$RUN/tick.log"
		load
		sleep $((due > now ? due - now : 1))
	done
}

loop() {
	trap 'trap "" TERM; kill 0; exit 0' TERM
	for folder in "$PLACE"/stacks/*; do
		# The init system would start it again only when those of all stacks have ended.
		while [ -s "$folder/settings" ]; do (watch_stack "${folder##*/}") || sleep "$TICK"; done &
	done
	wait
}

# What `up` and other commands ask for.

# The processor time of jobs that are older than a period: one that fails and starts again makes no progress.
work() {
	for lock in /proc/[0-9]*/fd/9; do
		for name in data search transfer; do [ ! "$lock" -ef "$RUN/$name.lock" ] || cat "${lock%/fd/9}/stat"; done
	done 2>/dev/null | awk -v before=$((now - PERIOD)) '$22 / 100 < before { n += $14 + $15 + $16 + $17 } END { print n + 0 }'
}

# Prints what this phone knows, for `make status` and the monitoring stack.
report() {
	mount_store
	data=none
	[ ! -s "$STORE/pins/latest" ] || data=snapshot
	[ ! -d "$STORE/live" ] || data=live
	age took_over
	printf '%s\n' "stack=$STACK" "record=$epoch $home $standby $spare" "role=$role" "data=$data" "wanted=$wanted" \
		"open=$(yes_or_no is_open)" "lag=$lag" "late=$LATE" "took_over=$age" "volumes=$VOLUMES" "fitting=$FITTING" \
		"received=$(stat -c %Y "$STORE/pins/latest" 2>/dev/null)"
	for name in data search transfer fence; do echo "$name.error=$(tail -n 1 "$RUN/$name.error" 2>/dev/null)"; done
	printf '%s\n' "looping=$(yes_or_no is_looping)" "work=$(work)" \
		"log=$(tail -n 3 "$RUN/tick.log" 2>/dev/null | tr -s '\r\n' ' ')"
	has_store || return 0
	df -Pk "$STORE" | awk 'NR == 2 { print "used=" int(100 - 100 * $4 / $2) }'
	read -r mounted sectors <"$RUN/written"
	echo "written=$((($(sectors_written) - sectors) * 512 * 86400 / (now - mounted > 3600 ? now - mounted : 3600)))"
}

# Fails before a service stops, unless the store has room for the volumes twice: snapshots keep old data.
prepare() {
	rm -f "$RUN"/*.error
	require_fence
	needed=$(for volume in $VOLUMES; do du -sm "$DOCKER/$volume/_data"; done 2>/dev/null | awk '{ n += 2 * $1 } END { print n + 0 }')
	[ -d "$STORE/live" ] || [ "$needed" -le "$SIZE" ] ||
		die "the volumes of $STACK need a larger store; write failoverSize: $((needed / 1024 + 1))g beside failover"
	make_store
}

# adopt RECORD: the stack starts with the plain volumes of this phone. Nothing else makes an empty store the home.
adopt() {
	if [ ! -d "$STORE/live" ]; then
		for volume in $VOLUMES; do [ -d "$DOCKER/$volume/_data" ] || die "the volume $volume is not here"; done
		btrfs -q subvolume create "$STORE/live" && rm -f "$STORE"/pins/* && sync -f "$STORE" || return
	fi
	learn "$@"
}

prepare_off() {
	rm -f "$RUN"/*.error
	has_room "$STORE/live" "$DOCKER" || die "the disk has no room for the volumes of $STACK beside their store; free disk"
}

# begin_generation NUMBER: before a former standby takes over. Its data is old, so a phone that returns with a newer
# snapshot must not take the next one for a descendant.
begin_generation() { keep "$KEPT/generation" "$1"; }

# want PHONE RECORD
want() { target=$1 && shift && learn "$@" && rm -f "$RUN"/*.error "$RUN"/refused.* "$RUN/seed" && note wanted "$target"; }

# For drain_phones.sh on a manager: the volumes whose standby can take over.
movable() {
	for folder in "$PLACE"/stacks/*; do
		use_stack "${folder##*/}"
		members=$(answer_view closed) || continue
		! is_active "$(echo "$members" | awk '{ print $3; exit }')" || echo "$VOLUMES"
	done
}

on() { use_stack "$1" && shift && locked "$@"; }

main() { "$@"; }

main "$@"
