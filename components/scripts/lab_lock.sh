# lab_lock.sh PLACE WHO SECONDS, as root; orders follow this text on standard input.
# Locks the lab for one run of WHO, until the input ends. Prints `busy WHO` if a different run has the lock.
# Otherwise prints `held`, with the stamp of the lab's last change if the phone has one.
# Each line of input renews the lock. A line with text is a new stamp, and the answer is `stamped`.
# A lock ends SECONDS after its last line, because a laptop that loses its network closes no connection.
# A lock from the same PLACE has ended, too: Pulumi lets only one run use a state.
# shellcheck shell=sh

LOCK=/run/cloudlet-lock
STAMP=$CLOUDLET_DIR/last-change

now() { cut -d . -f 1 /proc/uptime; }

# Sets $renewed, $process, $from and $holder to what write_lock wrote.
read_lock() { read -r renewed process from holder 2>/dev/null <"$LOCK"; }

is_mine() { read_lock && [ "$process" = $$ ]; }

write_lock() { printf '%s\n' "$(now) $$ $place $who" >"$LOCK.$$"; }

# has_ended SECONDS
has_ended() {
	local age
	read_lock || return 0
	age=$(($(now) - renewed))
	[ ! -d "/proc/$process" ] || [ "$from" = "$place" ] || [ "$age" -gt "$1" ] || [ "$age" -lt 0 ]
}

# with_mutex COMMAND...: no other run changes the lock between this one's look at it and its change.
# The mutex is on the folder, so that no file stays.
with_mutex() { (flock 9 && "$@") 9<"${LOCK%/*}"; }

# take SECONDS. Older releases know no mutex: if two runs make the hard link at the same time, only one succeeds.
take() {
	write_lock
	if [ -e "$LOCK" ] && has_ended "$1"; then
		rm -f "$LOCK"
	fi
	ln "$LOCK.$$" "$LOCK" 2>/dev/null || return
	rm "$LOCK.$$"
}

renew() { is_mine && write_lock && mv "$LOCK.$$" "$LOCK"; }

release() {
	rm -f "$LOCK.$$"
	if is_mine; then
		rm -f "$LOCK"
	fi
}

# A phone that is in no lab gets no stamp, because nothing would remove it. A full disk must not end the lock: the
# other phones have the stamp, too.
stamp() {
	make_room
	if [ -d "$CLOUDLET_DIR" ] && printf '%s\n' "$1" >"$STAMP.new"; then
		mv "$STAMP.new" "$STAMP"
	fi
	echo stamped
}

main() {
	local line
	place=$1
	who=$2
	holder=somebody
	trap 'with_mutex release' EXIT
	# A short run may end before this phone has answered.
	trap 'exit 1' HUP PIPE TERM
	if ! with_mutex take "$3"; then
		read_lock || true
		echo "busy $holder"
		return
	fi
	echo "held $(head -n 1 "$STAMP" 2>/dev/null)"
	while read -r line && with_mutex renew; do
		if [ -n "$line" ]; then
			stamp "$line"
		fi
	done
}

main "$@"
