# Lets the phones that have the volumes of one stack pause at the same moment, without a computer. Needs
# include/sftp.sh and include/capture.sh.
#
# Phones can only write files on each other. So $MEETINGS has a folder for each stack that runs here, with a file for
# each of its volumes in `volumes`. Other phones make a folder in `inbox` for each message:
#   invite                 the sender's backup is due, so this phone's is, too
#   ready.VOLUME.TOKEN     the first pass over that volume has ended
#   paused.VOLUME.MOMENT   its writers are paused
#   left.VOLUME.TOKEN      replaces `ready` when the sender has ended its pause, or has given up
# A phone resumes only after all are paused, so all pauses have one instant in common. All tokens together name it, so
# a message of an earlier meeting cannot count for this one.
# shellcheck shell=sh

MEETINGS=/run/cloudlet-meetings
# The wait for the other phones' first passes, during which all services run.
READY_SECONDS=3600
CONNECT_SECONDS=15
ANY_TOKEN='????????????????'

# begin_record sets this.
own_record=''

new_token() { od -An -N8 -tx1 /dev/urandom | tr -d ' \n'; }

# offer <LINES: each line has a stack and one of its volumes
offer() {
	local offered stack volume file
	offered=$(cat)
	for file in "$MEETINGS"/*/volumes/*; do
		stack=${file%/volumes/*}
		if [ -e "$file" ] && ! printf '%s\n' "$offered" | grep -qxF "${stack##*/} ${file##*/}"; then
			rm "$file"
			if rmdir "$stack/volumes" 2>/dev/null; then
				rm -rf "$stack"
			fi
		fi
	done
	printf '%s\n' "$offered" | while read -r stack volume; do
		if [ -n "$volume" ] && [ ! -e "$MEETINGS/$stack/volumes/$volume" ]; then
			(umask 022 && mkdir -p "$MEETINGS/$stack/volumes" "$MEETINGS/$stack/inbox")
			chown cloudlet-copies "$MEETINGS/$stack/inbox"
			touch "$MEETINGS/$stack/volumes/$volume"
		fi
	done
}

# take_invitation STACK: fails if there is none
take_invitation() {
	local inbox="$MEETINGS/$1/inbox"
	[ -e "$inbox/invite" ] || return
	# These are of an earlier meeting. A rename keeps the time at which the sender was ready.
	find "$inbox" -maxdepth 1 -name 'left.*' ! -newer "$inbox/invite" -exec rm -rf {} + || true
	rm -rf "$inbox/invite"
}

# volumes_on URL STACK: prints the stack's volumes that this other phone offers, and that are not here
volumes_on() {
	local names name
	names=$(browse "$1/$MEETINGS/$2/volumes" 'ls -1') || return 0
	for name in $(printf '%s\n' "$names" | grep -xE '[A-Za-z0-9][A-Za-z0-9_.-]*'); do
		[ -e "$MEETINGS/$2/volumes/$name" ] || echo "$name"
	done
}

# find_partners STACK: sets $partners to the addresses of the phones that answer and have other volumes of the stack,
# $foreign to those volumes, and $offered to this phone's
find_partners() {
	local number=0
	local url
	partners='' foreign=''
	offered=$(ls "$MEETINGS/$1/volumes" 2>/dev/null) || return 0
	if [ -z "$offered" ] || ! awk -v stack="$1" '$3 == stack { print $1 }' "$PLACE/declared" | grep -qvxF -e "$offered"; then
		return 0
	fi
	while read -r url; do
		number=$((number + 1))
		volumes_on "$url" "$1" >"$own_record/peer.$number" </dev/null &
	done <"$PLACE/peers"
	wait
	number=0
	while read -r url; do
		number=$((number + 1))
		if [ -s "$own_record/peer.$number" ]; then
			partners="$partners $url"
			foreign="$foreign $(cat "$own_record/peer.$number")"
		fi
	done <"$PLACE/peers"
}

# invite STACK
invite() {
	local url
	rm -rf "$MEETINGS/$1/inbox"/left.*
	for url in $partners; do
		browse "$url/$MEETINGS/$1/inbox" 'mkdir invite' >/dev/null || true
	done
}

has_ended() { [ -e "$own_record/ended.$1" ] || [ ! -d "$own_record" ]; }

# messages STACK TOKEN NUMBER: prints the commands of sftp for one partner, each at its time
messages() {
	local volume moment
	echo "cd $MEETINGS/$1/inbox"
	for volume in $offered; do
		echo "-mkdir ready.$volume.$2"
	done
	echo "lmkdir $own_record/told.$3"
	# The connection is open before the pause, which would otherwise wait for it.
	until [ -L "$own_record/paused.$2" ] || has_ended "$2"; do
		sleep 0.1
	done
	if moment=$(readlink "$own_record/paused.$2"); then
		for volume in $offered; do
			echo "-mkdir paused.$volume.$moment"
		done
	fi
	until has_ended "$2"; do
		sleep 0.1
	done
	for volume in $offered; do
		echo "-rename ready.$volume.$2 left.$volume.$2"
	done
}

# has_heard STACK WORD PATTERN: whether each foreign volume has sent this message
has_heard() {
	local volume file
	for volume in $foreign; do
		# shellcheck disable=SC2231 # a pattern
		for file in "$MEETINGS/$1/inbox/$2.$volume".$3; do
			[ -e "$file" ] || return 1
		done
	done
}

# is_wait_over STACK: whether all partners are ready, or one will not come
is_wait_over() {
	local file
	for file in "$MEETINGS/$1/inbox"/left.*; do
		[ ! -e "$file" ] || return 0
	done
	has_heard "$1" ready "$ANY_TOKEN"
}

# tokens STACK TOKEN: prints the newest message `ready` of each volume. A killed sender leaves an older one.
tokens() {
	local volume
	for volume in $offered; do
		echo "ready.$volume.$2"
	done
	for volume in $foreign; do
		# shellcheck disable=SC2012,SC2086 # a pattern; only a checksum reads the names
		(cd "$MEETINGS/$1/inbox" && ls -dt "ready.$volume".$ANY_TOKEN | head -n 1)
	done
}

# await TENTHS COMMAND...
await() {
	local left="$1"
	shift
	until "$@"; do
		[ "$left" -gt 0 ] || return 1
		left=$((left - 1))
		sleep 0.1
	done
}

# meet STACK TOKEN: tells the partners that this phone is ready, and waits until they are. Sets $moment.
meet() {
	local number=0
	local url
	for url in $partners; do
		number=$((number + 1))
		# shellcheck disable=SC2046 # a list of options
		{ messages "$1" "$2" "$number" | sftp -b - $(ssh_options) "$url"; } >/dev/null 2>&1 7>&- 8>&- &
	done
	while [ "$number" -gt 0 ]; do
		await $((CONNECT_SECONDS * 10)) test -e "$own_record/told.$number" || return
		number=$((number - 1))
	done
	await $(((EVERY < READY_SECONDS ? EVERY : READY_SECONDS) * 10)) is_wait_over "$1" || return
	has_heard "$1" ready "$ANY_TOKEN" || return
	moment=$(tokens "$1" "$2" | LC_ALL=C sort -u | sha256sum | cut -c 1-16)
}

# announce_pause TOKEN MOMENT
announce_pause() { ln -s "$2" "$own_record/paused.$1"; }

# await_pauses STACK MOMENT
await_pauses() { await $((MEETING_SECONDS * 10)) has_heard "$1" paused "$2"; }

# end_meeting STACK TOKEN
end_meeting() {
	: >"$own_record/ended.$2"
	rm -rf "$MEETINGS/$1/inbox"/*
}
