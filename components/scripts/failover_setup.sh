# As root. Sets up programs/failover.sh, and passes requests on to it.
#   failover_setup.sh install         These variables come before this text: SETTINGS, STACKS, KEY, PUBLIC_KEYS,
#                                     KNOWN_HOSTS, SSH_CONFIG, PROGRAM. STACKS has lines with a name and its settings
#   failover_setup.sh report          prints whether the kernel has btrfs, and then a paragraph for each stack
#   failover_setup.sh start           restarts the program's loop
#   failover_setup.sh on STACK ...    see programs/failover.sh
#   failover_setup.sh forget STACK    removes its store, if the volumes are plain again; with the last one, the program
# shellcheck shell=sh disable=SC2153
. include/services.sh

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

install() {
	have btrfs || install_package btrfs-progs
	have ssh || install_package openssh-client
	have nft || install_package nftables
	umask 077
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

on() { sh "$PLACE/failover.sh" on "$@"; }

report() {
	modprobe -a btrfs loop 2>/dev/null || true
	if grep -qw btrfs /proc/filesystems && [ -e /dev/loop-control ]; then echo btrfs; else echo none; fi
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
