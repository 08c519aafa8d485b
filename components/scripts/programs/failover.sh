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
. include/store.sh

# Seconds for a request that moves no data. ssh notices a dead phone sooner.
PATIENCE=20
# In the place of the standby: the volumes are to be plain again.
OFF=_off
contact=-1 contact_since='' members='' containers='' active=no manager=$PHONE

# $KEPT outlives a boot, and $RUN does not.
use_stack() {
	STACK=$1 KEPT=$PLACE/stacks/$1 RUN=/run/cloudlet-failover/$1 STORE=/run/cloudlet-failover/$1/store
	[ -s "$KEPT/settings" ] || die "$PHONE does not protect $1"
	# shellcheck source=/dev/null
	. "$KEPT/settings"
	root=$(docker_root '')
	DOCKER=$root/volumes IMAGE=$root/cloudlet-failover/$1.btrfs
	[ -d "$RUN" ] || (umask 077 && mkdir -p "$RUN")
	load
}

note() { echo "$2" >"$RUN/$1.new" && mv "$RUN/$1.new" "$RUN/$1"; }

# age NAME: sets $age to the seconds since that note; without one, to a very long time
age() {
	age=-1000000
	[ ! -s "$RUN/$1" ] || read -r age <"$RUN/$1"
	age=$((now - age))
}

# Reads what the rules need. The time comes first: if the phone freezes here, a lease only gets shorter.
load() {
	read -r now _ </proc/uptime
	now=${now%.*} epoch=0 home=- standby=- spare=- role=none wanted='' pledged=no armed=no heard=no viewed=no
	[ ! -s "$KEPT/record" ] || read -r epoch home standby spare <"$KEPT/record"
	case $PHONE in "$home") role=home ;; "$standby") role=standby ;; esac
	[ ! -s "$RUN/wanted" ] || read -r wanted <"$RUN/wanted"
	[ ! -e "$KEPT/pledged.$epoch" ] || pledged=yes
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

# learn EPOCH HOME STANDBY SPARE, while locked
learn() {
	[ "$1" -gt "$epoch" ] || return 0
	note spoke "$now" && note learned "$now" || return
	if [ "$2" != "$home" ]; then
		rm -f "$RUN/lease" "$RUN/wanted" "$RUN/closing" "$RUN"/synced.* "$RUN"/*.error
		[ "$2 $3 $4" != "$PHONE - $home" ] || [ "$home" = - ] || note took_over "$now"
	fi
	keep "$KEPT/record" "$*" && rm -f "$KEPT/pledged.$epoch" "$KEPT/armed.$epoch" && load
}

# call PHONE REQUEST ARGUMENT...: over a connection that stays, because sshd logs each login to the flash
call() {
	peer=$1 request="$2 $STACK"
	shift 2
	if [ "$peer" = "$PHONE" ]; then
		SSH_ORIGINAL_COMMAND="$request $*" timeout "$PATIENCE" sh "$PLACE/failover.sh" answer "$PHONE"
	else
		timeout "$PATIENCE" ssh -F "$PLACE/ssh_config" "$peer" "$request $*"
	fi </dev/null
}

# What a manager answers.

# Without a leader, Docker would wait for a long time.
records() { timeout 10 docker config ls --filter "label=cloudlet.failover=$STACK" --format "$1"; }

# Prints for each node: phone, state/availability, id, and the keys of its labels.
nodes() {
	# shellcheck disable=SC2016
	docker node ls -q | xargs docker node inspect --format '{{index .Spec.Labels "cloudlet.phone"}}
{{- ""}} {{.Status.State}}/{{.Spec.Availability}} {{.ID}} {{range $key, $_ := .Spec.Labels}}{{$key}} {{end}}'
}

# Gives the volumes' labels to the caller. Removing comes first, so that a volume never has two homes.
relabel() {
	for change in rm add; do
		echo "$listed" | while read -r phone _ node labels; do
			options=''
			for volume in $VOLUMES; do
				case " $labels " in *" cloudlet.volume.$volume "*) has=yes ;; *) has=no ;; esac
				case $change/$has/$phone in
				rm/yes/"$caller") ;;
				rm/yes/*) options="$options --label-rm cloudlet.volume.$volume" ;;
				add/no/"$caller") options="$options --label-add cloudlet.volume.$volume=true" ;;
				esac
			done
			[ -z "$options" ] || docker node update $options "$node" || exit
		done || return
	done
}

# answer_view open|closed: prints the record, and in a second line each phone with its state
answer_view() {
	all=$(records '{{.Label "cloudlet.record"}}') && listed=$(nodes) || return
	record=$(echo "$all" | sort -n | tail -n 1)
	case $1/${record#* } in "open/${caller-} "*) relabel >/dev/null ;; esac
	echo "${record:-0 - - -}"
	echo "$listed" | awk '{ printf " %s/%s", $1, $2 } END { print " " }'
}

# answer_propose EPOCH HOME STANDBY SPARE. Swarm gives a name to one config only, so one proposal wins each epoch.
answer_propose() {
	echo "$*" | docker config create --label "cloudlet.failover=$STACK" --label "cloudlet.record=$*" \
		"failover.$STACK.$1" - >/dev/null || return
	records '{{.Label "cloudlet.record"}} {{.ID}}' | sort -n | sed '$d; s/.* //' | xargs -r docker config rm >/dev/null
}

answer_images() {
	docker service ls -q --filter "label=com.docker.stack.namespace=$STACK" |
		xargs -r docker service inspect --format '{{.Spec.TaskTemplate.ContainerSpec.Image}}'
}

# What a standby answers. Each of these requests begins with the home's record.

grant() {
	learn "$@" && [ "$epoch $home" = "$1 $caller" ] && note spoke "$now" && note heard '' || return
	rm -f "$RUN/wanted"
	may_grant && { [ -e "$KEPT/armed.$epoch" ] || keep "$KEPT/armed.$epoch" ''; }
}

is_from_home() { [ "$home" = "$caller" ] && [ "$pledged" = no ] && [ ! -d "$STORE/live" ]; }

answer_latest() { locked learn "$@" && load && is_from_home && locked make_store && { pinned latest || true; }; }

accept() { is_from_home && keep "$STORE/pins/latest" "$1" && prune; }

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
		[ "$(subvolume_fact "snapshots/$1" Flags)" = readonly ] && btrfs -q filesystem sync "$STORE"; then
		locked accept "$1"
	else
		btrfs -q subvolume delete "$STORE/snapshots/$1" 2>/dev/null
		return 1
	fi
}

answer() {
	caller=$1
	case ${SSH_ORIGINAL_COMMAND-} in '' | *[!a-zA-Z0-9_.\ -]*) die "this is no request" ;; esac
	set -- $SSH_ORIGINAL_COMMAND
	request=$1
	use_stack "${2-}"
	shift 2
	is_among "$caller" "$FITTING $home $standby" || die "$caller may not run $STACK"
	case $request/$# in
	view/1 | propose/4 | images/0 | latest/4 | receive/1) "answer_$request" "$@" ;;
	grant/4 | learn/4) locked "$request" "$@" ;;
	*) die "this is no request" ;;
	esac
}

# What the home does.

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

# is_among WORD LIST
is_among() { case " $2 " in *" $1 "*) ;; *) return 1 ;; esac; }

is_active() { is_among "$1" "$FITTING" && is_among "$1/ready/active" "$members"; }

is_drained() { is_among "$1/ready/drain" "$members"; }

# Sends to the first phone that would be a better standby. One that was off the wifi gets some time to return.
recruit() {
	others=$FITTING
	if [ "$standby" = - ]; then
		[ "$spare" = - ] || [ "$silence" -ge "$PERIOD" ] || others=''
	elif is_among "$standby" "$FITTING" && ! is_drained "$standby"; then
		others=''
	fi
	for candidate in ${wanted:-$spare $others}; do
		if ! is_active "$candidate" || is_among "$candidate" "$PHONE $standby"; then continue; fi
		age "refused.$candidate"
		[ "$age" -ge $((3 * LATE)) ] || { echo "the last snapshot for $candidate failed; its store may be full" >&2 && continue; }
		# The first transfer may be long, so a short one follows.
		replicate "$candidate" && load && replicate "$candidate" && note "recruited.$epoch" "$candidate" && return
	done
	[ "$standby" != - ] || [ -s "$RUN/search.new" ] || echo "no other phone that fits is ready" >&2
	[ "$standby" != - ] && [ "${wanted:-$standby}" = "$standby" ]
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

may_open() { may_serve && [ ! -e "$RUN/closing" ]; }

open_volumes() {
	end_receiver
	[ -d "$STORE/live" ] || btrfs -q subvolume snapshot "$STORE/snapshots/$(pinned latest)" "$STORE/live" || return
	# The old home has this snapshot, too, so it needs only the changes.
	[ ! -e "$STORE/pins/latest" ] || mv "$STORE/pins/latest" "$STORE/pins/sent._old"
	for volume in $(all_volumes); do
		[ -e "$DOCKER/$volume/$PROTECTED" ] ||
			{ seal "$volume" && locked may_open && mount --bind "$STORE/live/$volume" "$DOCKER/$volume"; } || return
	done
}

# pledge EPOCH
pledge() { [ "$epoch" = "$1" ] && keep "$KEPT/armed.$((epoch + 1))" '' && keep "$KEPT/pledged.$epoch" ''; }

# Stops the services, and gives the standby their last writes.
hand_over() {
	note closing '' && close_volumes && (flock 7 && replicate "$standby") 7>"$RUN/transfer.lock" && locked pledge "$epoch"
	status=$?
	rm -f "$RUN/closing" "$RUN/wanted"
	return "$status"
}

# On a phone that was the home. Writes that the new home never got stay as volumes of their own.
step_down() {
	[ "$role" != home ] && close_volumes || return
	sent=$(pinned "sent.$home" || pinned sent._old)
	is_unchanged_since "$sent" || set_all_aside live || return
	[ -z "$sent" ] || keep "$STORE/pins/latest" "$sent" || return
	rm -f "$STORE"/pins/sent.* "$RUN"/in_flight.*
	btrfs -q subvolume delete "$STORE/live" && locked prune
}

switch_off() {
	close_volumes || return
	for volume in $(all_volumes); do unseal "$volume" || return; done
	btrfs -q subvolume delete -c "$STORE/live"
}

# Each tick.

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

renew() {
	load
	[ "$role" = home ] || return
	may_renew_alone && note lease "$now" && return
	[ "$standby" != - ] && call "$standby" grant "$epoch" "$home" "$standby" "$spare" || return
	note lease "$now" && note spoke "$now"
}

# While locked, so that no lease is granted between the decision and the pledge.
decide() {
	synced=$(cat "$RUN/recruited.$epoch" 2>/dev/null)
	age "synced.$synced" && [ "$age" -lt "$PERIOD" ] || synced=''
	next=$(proposal | grep .) || return
	[ "$role" = home ] || keep "$KEPT/pledged.$epoch" '' || return
	echo "$((epoch + 1)) $next"
}

# Only the answer of a view counts, because a proposal may win although its request failed.
propose() {
	next=$(locked decide) && call "$manager" propose $next && view || return
	[ "$role" != standby ] || call "$home" learn $next
}

# is_due NAME: true once in each period
is_due() { age "$1" && [ "$age" -ge $((PERIOD - TICK / 2)) ] && note "$1" "$now"; }

tick_as_home() {
	if ! may_serve && { is_open || [ -n "$containers" ]; }; then job data close_volumes; fi
	# A home without its data or its Docker is silent, so that the standby takes over.
	if ! { has_store && { [ -d "$STORE/live" ] || [ -s "$STORE/pins/latest" ]; } && containers=$(users $VOLUMES); }; then
		view
		return
	fi
	# While all is well, the managers are seldom asked.
	if renew && [ -n "$containers" ] && [ "$lag" -lt "$LATE" ] && [ ! -e "$RUN/recruited.$epoch" ] &&
		[ -z "$wanted" ] && [ "$pledged" = no ] && ! is_due look; then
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
	[ "$contact" -lt 0 ] || ! is_drained "$PHONE" || wanted=${wanted:-$standby}
	if [ "$wanted" = "$standby" ] && is_active "$standby" && [ "$lease_age" -lt "$TICK" ]; then
		job data hand_over
	elif [ "$standby" != - ] && is_due send; then
		job transfer replicate "$standby"
		# Other pins would keep old data for ever.
		find "$STORE/pins" -name 'sent.*' ! -name "sent.$standby" -mmin +60 -delete
	fi
	! is_due recruit || job search recruit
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
	rm -f "$RUN/closing" "$RUN"/refused.* "$RUN"/in_flight.to.*
	[ -e "$RUN/learned" ] || note learned "$now"
	while :; do
		load && due=$((now + TICK))
		tick 2>"$RUN/tick.log"
		load
		sleep $((due > now ? due - now : 1))
	done
}

loop() {
	trap 'trap "" TERM; kill 0; exit 0' TERM
	for folder in "$PLACE"/stacks/*; do
		[ ! -s "$folder/settings" ] || watch_stack "${folder##*/}" &
	done
	wait
}

# What `up` and other commands ask for.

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
	for name in data search transfer; do echo "$name.error=$(tail -n 1 "$RUN/$name.error" 2>/dev/null)"; done
	has_store || return 0
	df -Pk "$STORE" | awk 'NR == 2 { print "used=" int(100 - 100 * $4 / $2) }'
	read -r mounted sectors <"$RUN/written"
	echo "written=$((($(sectors_written) - sectors) * 512 * 86400 / (now - mounted > 3600 ? now - mounted : 3600)))"
}

# Fails before a service stops, unless the store has room for the volumes twice: snapshots keep old data.
prepare() {
	rm -f "$RUN"/*.error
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

# want PHONE RECORD
want() { target=$1 && shift && learn "$@" && rm -f "$RUN"/*.error "$RUN"/refused.* "$RUN/recruit" && note wanted "$target"; }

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
