# As root. Sets up the failover program (components/storage/failover/program), and passes requests on to it.
#   failover_setup.sh install         needs the variables below
#   failover_setup.sh report          prints whether the kernel has btrfs, and then a paragraph for each stack
#   failover_setup.sh state STACK...  prints what is missing on the phone; nothing if all is there
#   failover_setup.sh start           restarts the program
#   failover_setup.sh on STACK ...    see answer_user in components/storage/failover/program/requests.py
#   failover_setup.sh forget STACK    removes its store, if the volumes are plain again; with the last one, the program
# shellcheck shell=sh
. include/services.sh
. include/faults.sh
. include/nft.sh
. include/store.sh

ROOT_KEYS=/root/.ssh/authorized_keys
START_SECONDS=60

# let_in KEYS: the other phones may log in as root, but only to run the program, which checks each request.
let_in() {
	local others ours keys
	others=$(grep -sv "$PLACE/failover.sh" "$ROOT_KEYS" || true)
	ours=$(echo "$1" | awk -v run="sh $PLACE/failover.sh answer" 'NF { print "restrict,command=\"" run, $3 "\"", $0 }')
	keys=$(printf '%s\n' "$others" "$ours" | grep . || true)
	if [ -n "$keys" ]; then
		put_file "$ROOT_KEYS" 600 "$keys" || true
	else
		rm -f "$ROOT_KEYS"
	fi
}

# put NAME TEXT
put() {
	put_file "$PLACE/$1" 600 "$2" || true
}

# name_in SETTINGS
name_in() {
	printf '%s\n' "$1" | sed -n 's/^PHONE=//p'
}

# A home with a new name would otherwise give up its data, because its record names a different phone.
follow_new_name() {
	local old new record
	[ -s "$PLACE/settings" ] || return 0
	old=$(name_in "$(cat "$PLACE/settings")")
	new=$(name_in "${SETTINGS:?}")
	[ "$old" != "$new" ] || return 0
	service_do stop cloudlet-failover || true
	for record in "$PLACE"/stacks/*/record; do
		if [ -s "$record" ]; then
			put_file "$record" 600 "$(awk -v old="$old" -v new="$new" '$2 == old { $2 = new } 1' "$record")" || true
		fi
	done
}

install_packages() {
	have btrfs || install_package btrfs-progs
	have ssh || install_package openssh-client
	need_nft
	have python3 || install_package python3
	python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' ||
		die "failover needs Python 3.11 or newer, and the phone has $(python3 --version); upgrade its system"
}

# The program that runs keeps its files until the new ones are complete.
put_package() {
	local new="$PLACE/failover.new"
	rm -rf "$new" "$PLACE/failover.old"
	make_room
	mkdir -p "$new"
	printf '%s\n' "${PACKAGE:?}" | base64 -d | tar -xf - -C "$new" ||
		die "cannot write $new; check that the phone's disk is not full"
	# Otherwise the daemon would compile it, and keep that memory.
	python3 -E -s -S -m compileall -q -d "$PLACE/failover" "$new"
	sync -f "$new"
	if [ -d "$PLACE/failover" ]; then
		mv "$PLACE/failover" "$PLACE/failover.old"
	fi
	mv "$new" "$PLACE/failover"
	rm -rf "$PLACE/failover.old"
}

# These variables come before this text:
#   NEEDED         no on a worker that can run no protected stack. It keeps a program that it has, for its old store
#   SETTINGS       the phone's own
#   STACKS         lines with a stack's name and its settings
#   KEY, PUBLIC_KEYS, KNOWN_HOSTS, SSH_CONFIG
#   PACKAGE        the program, as a tar in base64
#   LAUNCHER       programs/failover.sh
install() {
	local stack settings
	if [ "${NEEDED:?}" = no ] && [ ! -s "$PLACE/settings" ]; then
		return
	fi
	install_packages
	umask 077
	put_package
	follow_new_name
	let_in "${PUBLIC_KEYS:?}"
	put settings "${SETTINGS:?}"
	put key "${KEY:?}"
	put known_hosts "${KNOWN_HOSTS:?}"
	put ssh_config "${SSH_CONFIG:?}"
	echo "${STACKS:?}" | while read -r stack settings; do
		put "stacks/$stack/settings" "$settings"
	done
	put failover.sh "${LAUNCHER:?}"
	sync -f "$PLACE"
	start
}

# run WORD...: the program passes its standard input on, which here is the rest of this text
run() {
	sh "$PLACE/failover.sh" "$@" </dev/null
}

# is_looping STACK
is_looping() {
	run on "$1" report 2>/dev/null | grep -qx looping=yes
}

stacks() {
	local settings
	for settings in "$PLACE"/stacks/*/settings; do
		if [ -s "$settings" ]; then
			basename "${settings%/*}"
		fi
	done
}

start() {
	local first
	put_service failover "Keeps a standby for the volumes of protected stacks" "/bin/sh $PLACE/failover.sh loop" || true
	start_service failover restart >/dev/null
	first=$(stacks | head -n 1)
	if [ -n "$first" ] && ! wait_for "$START_SECONDS" is_looping "$first"; then
		die "the service cloudlet-failover does not answer: $(run on "$first" report 2>&1 | tail -n 1)"
	fi
}

state() {
	local file program stack
	service_fault failover
	for file in failover.sh settings key known_hosts ssh_config; do
		file_fault "$PLACE/$file"
	done
	for program in btrfs ssh nft python3; do
		command_fault "$program"
	done
	if ! grep -qsF "$PLACE/failover.sh" "$ROOT_KEYS"; then
		echo "$ROOT_KEYS lacks the keys of the other phones"
	fi
	for stack; do
		file_fault "$PLACE/stacks/$stack/settings"
		if ! is_looping "$stack"; then
			echo "the service cloudlet-failover hangs, or lacks a file"
		fi
	done
}

# Only the program that runs may change a store, so a stopped one is started.
on() {
	if [ -s "$PLACE/stacks/$1/settings" ] && ! is_looping "$1"; then
		start
	fi
	run on "$@"
}

report() {
	local stack facts
	modprobe -a btrfs loop 2>/dev/null || true
	if grep -qw btrfs /proc/filesystems && [ -e /dev/loop-control ]; then
		echo btrfs
	else
		echo none
	fi
	[ -s "$PLACE/settings" ] || return 0
	for stack in $(stacks); do
		# Without a paragraph, the phone counts as one that lacks the program.
		if facts=$(run on "$stack" report 2>/dev/null); then
			printf '\n%s\n' "$facts"
		fi
	done
}

forget() {
	[ -s "$PLACE/stacks/$1/settings" ] || return 0
	on "$1" remove_store
	remove_service failover
	locate_store "$1"
	if [ ! -e "$IMAGE" ]; then
		remove_image
	fi
	rm -rf "/run/cloudlet-failover/${1:?}" "${PLACE:?}/stacks/$1"
	if [ -n "$(ls "$PLACE/stacks")" ]; then
		start
	else
		let_in ''
		rm -rf "$PLACE" /run/cloudlet-failover
	fi
}

main() {
	"$@"
}

main "$@"
