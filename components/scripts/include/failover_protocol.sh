# Requests between the phones of programs/failover.sh, and what a manager answers.
# shellcheck shell=sh disable=SC2154,SC2153,SC2086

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
