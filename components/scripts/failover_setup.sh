# As root. Sets up programs/failover.sh, and passes requests on to it.
#   failover_setup.sh install         These variables come before this text: SETTINGS, STACKS, KEY, PUBLIC_KEYS,
#                                     KNOWN_HOSTS, SSH_CONFIG, PROGRAM. STACKS has lines with a name and its settings
#   failover_setup.sh report          prints whether the kernel has btrfs, and then a paragraph for each stack
#   failover_setup.sh state STACK...  prints what is missing on the phone; nothing if all is there
#   failover_setup.sh start           restarts the program's loop
#   failover_setup.sh on STACK ...    see programs/failover.sh
#   failover_setup.sh forget STACK    removes its store, if the volumes are plain again; with the last one, the program
# shellcheck shell=sh disable=SC2153
. include/services.sh
. include/faults.sh

# Outside of $HELD, so that a store stays in use if `make down` could not empty it.
PLACE=/var/lib/cloudlet-failover
ROOT_KEYS=/root/.ssh/authorized_keys

# let_in KEYS: the other phones may log in as root, but only to run the program, which checks each request.
let_in() {
	others=$(grep -sv "$PLACE/failover.sh" "$ROOT_KEYS" || true)
	ours=$(echo "$1" | awk -v run="sh $PLACE/failover.sh answer" 'NF { print "restrict,command=\"" run, $3 "\"", $0 }')
	keys=$(printf '%s\n' "$others" "$ours" | grep . || true)
	if [ -n "$keys" ]; then put_file "$ROOT_KEYS" 600 "$keys" || true; else rm -f "$ROOT_KEYS"; fi
}

put() { put_file "$PLACE/$1" 600 "$2" || true; }

# name_in SETTINGS
name_in() { printf '%s\n' "$1" | sed -n 's/^PHONE=//p'; }

# A home with a new name would otherwise give up its data, because its record names a different phone.
follow_new_name() {
	[ -s "$PLACE/settings" ] || return 0
	old=$(name_in "$(cat "$PLACE/settings")")
	new=$(name_in "$SETTINGS")
	[ "$old" != "$new" ] || return 0
	service_do stop cloudlet-failover || true
	for record in "$PLACE"/stacks/*/record; do
		[ -s "$record" ] || continue
		put_file "$record" 600 "$(awk -v old="$old" -v new="$new" '$2 == old { $2 = new } 1' "$record")" || true
	done
}

install() {
	have btrfs || install_package btrfs-progs
	have ssh || install_package openssh-client
	have nft || install_package nftables
	umask 077
	follow_new_name
	let_in "$PUBLIC_KEYS"
	put settings "$SETTINGS"
	put key "$KEY"
	put known_hosts "$KNOWN_HOSTS"
	put ssh_config "$SSH_CONFIG"
	put failover.sh "$PROGRAM"
	echo "$STACKS" | while read -r stack settings; do put "stacks/$stack/settings" "$settings"; done
	sync -f "$PLACE"
	start
}

start() {
	put_service failover "Keeps a standby for the volumes of protected stacks" "/bin/sh $PLACE/failover.sh loop" || true
	start_service failover restart >/dev/null
}

state() {
	service_fault failover
	for file in failover.sh settings key known_hosts ssh_config; do
		file_fault "$PLACE/$file"
	done
	for program in btrfs ssh nft; do
		command_fault "$program"
	done
	if ! grep -qsF "$PLACE/failover.sh" "$ROOT_KEYS"; then
		echo "$ROOT_KEYS lacks the keys of the other phones"
	fi
	for stack; do
		file_fault "$PLACE/stacks/$stack/settings"
		if on "$stack" report 2>/dev/null | grep -qx looping=no; then
			echo "the service cloudlet-failover hangs"
		fi
	done
}

on() { sh "$PLACE/failover.sh" on "$@"; }

report() {
	modprobe -a btrfs loop 2>/dev/null || true
	if grep -qw btrfs /proc/filesystems && [ -e /dev/loop-control ]; then echo btrfs; else echo none; fi
	[ -s "$PLACE/failover.sh" ] && [ -s "$PLACE/settings" ] || return 0
	for settings in "$PLACE"/stacks/*/settings; do
		[ ! -s "$settings" ] || { echo && on "$(basename "${settings%/*}")" report; }
	done
}

forget() {
	[ -s "$PLACE/stacks/$1/settings" ] || return 0
	on "$1" remove_store
	remove_service failover
	rm -rf "/run/cloudlet-failover/${1:?}" "${PLACE:?}/stacks/$1"
	if [ -n "$(ls "$PLACE/stacks")" ]; then start; else let_in '' && rm -rf "$PLACE" /run/cloudlet-failover; fi
}

main() { "$@"; }

main "$@"
