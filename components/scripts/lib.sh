# Functions for all scripts here: cloudlet sends this text before each script. POSIX sh, for BusyBox.
# Each script ends in one call of main. So sh has read the whole text before anything runs, and no
# program that main starts can read the rest of it from standard input.
# A script gets only the definitions that it names. `needed_parts` in remote/shell.py says which form they must have.
# It gets them in this order, so moving one changes its text, and runs its step again on every phone.
# shellcheck shell=sh
set -eu
# English messages with UTF-8: with plain C, nmcli prints ? for a letter such as é in a network's name.
export LC_ALL=C.UTF-8 PATH="$PATH:/usr/sbin:/sbin"

# What makes Docker wait for the wifi at boot, by init system.
WIFI_ONLINE=/etc/init.d/wifi-online
DOCKER_SETTINGS=/etc/conf.d/docker
DOCKER_UNIT=/etc/systemd/system/docker.service.d/10-cloudlet.conf
# shellcheck disable=SC2034 # engine.sh writes it
DOCKER_SOCKET_UNIT=/etc/systemd/system/docker.socket.d/10-cloudlet.conf
# shellcheck disable=SC2034 # engine.sh writes it
CONTAINERD_UNIT=/etc/systemd/system/containerd.service.d/10-cloudlet.conf
# systemd-oomd obeys the setting of the parent slice, whatever the slice itself says.
# shellcheck disable=SC2034 # engine.sh writes it
OOMD_SLICE=/etc/systemd/system/system.slice.d/20-cloudlet.conf
# shellcheck disable=SC2034 # engine.sh writes it
OOMD_ROOT=/etc/systemd/system/-.slice.d/20-cloudlet.conf
SETTINGS_BEGIN='# Set by cloudlet:'
# shellcheck disable=SC2034 # engine.sh writes it
SETTINGS_END='# End of what cloudlet set.'

# Both init systems load the modules in this file at boot, before Docker.
# shellcheck disable=SC2034 # engine.sh writes it
MODULES_FILE=/etc/modules-load.d/cloudlet.conf

# Files that keep a phone awake, one for each program that sends phones to sleep.
AWAKE_SYSTEMD=/etc/systemd/sleep.conf.d/90-cloudlet.conf
AWAKE_ELOGIND=/etc/elogind/sleep.conf.d/90-cloudlet.conf

# Our firewall rules: the file that is loaded at boot, and the comments by which we find the rules.
# shellcheck disable=SC2034 # network.sh writes it
FIREWALL_FILE=/etc/nftables.d/60_cloudlet.nft
FIREWALL_MARK=cloudlet-swarm
# shellcheck disable=SC2034 # network.sh writes it
CONTAINERS_MARK=cloudlet-containers

# The name of a wifi profile until the phone has joined its network.
WIFI_CANDIDATE=cloudlet-candidate

# Here the phone remembers its name in the lab, and its settings before first contact.
CLOUDLET_DIR=/var/lib/cloudlet
# This file is there while Docker still runs with settings that daemon_json.sh has taken back.
# shellcheck disable=SC2034 # daemon_json.sh writes it
DOCKER_RESTART_DUE=$CLOUDLET_DIR/docker-restart-due

PACKAGE_LOCK_SECONDS=1800
DOCKER_START_SECONDS=60
CLOCK_TOLERANCE_SECONDS=5
# A disk with less room counts as full.
FULL_DISK_MB=8
# keep_reserves.sh keeps numbered files that fill some of the disk. Steps may delete the files up to this number.
# The others are left for Docker's starts.
RESERVE_FILES_FOR_STEPS=8

# has_different_name PHONE: whether the phone now has another name than PHONE in its lab.
has_different_name() { [ -s "$CLOUDLET_DIR/name" ] && [ "$(cat "$CLOUDLET_DIR/name")" != "$1" ]; }

die() {
	printf '%s\n' "$*" >&2
	exit 1
}

have() { command -v "$1" >/dev/null 2>&1; }

# contains TEXT PART
contains() {
	case $1 in
	*"$2"*) return 0 ;;
	*) return 1 ;;
	esac
}

. include/lib_init.sh
. include/lib_packages.sh

# user_in_group USER GROUP
user_in_group() { id -nG "$1" 2>/dev/null | tr ' ' '\n' | grep -qx "$2"; }

# wait_for SECONDS COMMAND...: retries COMMAND for about SECONDS + 2, then fails. At first it tries ten
# times a second, because Docker often starts within a second.
wait_for() {
	local seconds_left="$1"
	local quick_tries=30
	shift
	until "$@" </dev/null >/dev/null 2>&1; do
		if [ "$quick_tries" -gt 0 ] && sleep 0.1 2>/dev/null; then
			quick_tries=$((quick_tries - 1))
			continue
		fi
		seconds_left=$((seconds_left - 1))
		[ "$seconds_left" -gt 0 ] || return 1
		sleep 1
	done
}

# yes_or_no COMMAND...: prints whether COMMAND succeeds
yes_or_no() {
	if "$@" >/dev/null 2>&1; then
		echo yes
	else
		echo no
	fi
}

# bounded SECONDS COMMAND...: stops COMMAND after that time, if the phone has `timeout`
bounded() {
	local seconds="$1"
	shift
	if have timeout; then
		timeout "$seconds" "$@"
	else
		"$@"
	fi
}

. include/lib_wifi.sh
. include/lib_docker.sh
. include/lib_disk.sh
. include/lib_memory.sh
. include/lib_network.sh

# put_file FILE MODE TEXT: writes the file in one step; fails if it has this text already
put_file() {
	[ "$(cat "$1" 2>/dev/null)" != "$3" ] || return 1
	make_room
	# Callers use this function as a condition, so `set -e` would not keep half a file from replacing the old one.
	if ! mkdir -p "${1%/*}" || ! printf '%s\n' "$3" >"$1.new"; then
		die "cannot write $1; check that the phone's disk is not full"
	fi
	chmod "$2" "$1.new"
	mv "$1.new" "$1"
}

# A magnet, an idle desktop or a short press of a key sends a phone to sleep, even on the charger. systemd and
# elogind read this file before each sleep. Masking systemd's sleep targets would work, too, but then systemd-logind
# tries again and again and keeps a processor busy.
disable_sleep() {
	local file
	if booted_with_systemd; then
		file=$AWAKE_SYSTEMD
	elif [ -d /etc/elogind ]; then
		file=$AWAKE_ELOGIND
	else
		return 0
	fi
	if put_file "$file" 644 '# Made by cloudlet: a phone that sleeps is off the network.
[Sleep]
AllowSuspend=no
AllowHibernation=no
AllowSuspendThenHibernate=no
AllowHybridSleep=no'; then
		echo "the phone stays awake"
	fi
}

. include/lib_clock.sh
