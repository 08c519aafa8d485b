# Functions for all scripts here: cloudlet sends this text before each script. POSIX sh, for BusyBox.
# Each script ends in one call of main. So sh has read the whole text before anything runs, and no
# program that main starts can read the rest of it from standard input.
# shellcheck shell=sh disable=SC2034
set -eu
# English messages with UTF-8: with plain C, nmcli prints ? for a letter such as é in a network's name.
export LC_ALL=C.UTF-8 PATH="$PATH:/usr/sbin:/sbin"

# What makes Docker wait for the wifi at boot, by init system.
WIFI_ONLINE=/etc/init.d/wifi-online
DOCKER_SETTINGS=/etc/conf.d/docker
DOCKER_UNIT=/etc/systemd/system/docker.service.d/10-cloudlet.conf
CONTAINERD_UNIT=/etc/systemd/system/containerd.service.d/10-cloudlet.conf
# systemd-oomd obeys the setting of the parent slice, whatever the slice itself says.
OOMD_SLICE=/etc/systemd/system/system.slice.d/20-cloudlet.conf
OOMD_ROOT=/etc/systemd/system/-.slice.d/20-cloudlet.conf
SETTINGS_BEGIN='# Set by cloudlet:'
SETTINGS_END='# End of what cloudlet set.'

# Both init systems load the modules in this file at boot, before Docker.
MODULES_FILE=/etc/modules-load.d/cloudlet.conf

# Files that keep a phone awake, one for each program that sends phones to sleep.
AWAKE_SYSTEMD=/etc/systemd/sleep.conf.d/90-cloudlet.conf
AWAKE_ELOGIND=/etc/elogind/sleep.conf.d/90-cloudlet.conf

# Our firewall rules: the file that is loaded at boot, and the comments by which we find the rules.
FIREWALL_FILE=/etc/nftables.d/60_cloudlet.nft
FIREWALL_MARK=cloudlet-swarm
CONTAINERS_MARK=cloudlet-containers

# The name of a wifi profile until the phone has joined its network.
WIFI_CANDIDATE=cloudlet-candidate

# Here the phone remembers its name in the lab, and its settings before first contact.
HELD=/var/lib/cloudlet
# This file is there while Docker still runs with settings that daemon_json.sh has taken back.
DOCKER_RESTART_DUE=$HELD/docker-restart-due

# held_by_another PHONE: whether the phone now has another name than PHONE in its lab.
held_by_another() { [ -s "$HELD/name" ] && [ "$(cat "$HELD/name")" != "$1" ]; }

die() {
	printf '%s\n' "$*" >&2
	exit 1
}

have() { command -v "$1" >/dev/null 2>&1; }

booted_with_systemd() { [ -d /run/systemd/system ]; }

# On a busy phone, OpenRC can miss the end of a service's script. It then has no child, and waits forever for the
# exit status on its own pipe: https://github.com/OpenRC/openrc/issues/895
wake_openrc() {
	pids=$(pidof openrc-run) || return
	for pid in $pids; do
		if grep -qs "^PPid:.$pid\$" /proc/[0-9]*/status; then continue; fi
		for pipe in "/proc/$pid/fd/"[3-9]; do
			if [ -p "$pipe" ]; then printf '\0\0\0\0' >"$pipe" && break; fi
		done
	done
}

# service_do start|stop|restart|status NAME
service_do() {
	if booted_with_systemd; then
		case $1 in
		status) systemctl is-active --quiet "$2" ;;
		*) systemctl "$1" "$2" ;;
		esac
	else
		while sleep 4 && wake_openrc; do :; done &
		rc_status=0
		setsid rc-service "$2" "$1" || rc_status=$? # or the service would end with the caller's process group
		kill -9 $! || true
		return "$rc_status"
	fi </dev/null >/dev/null 2>&1
}

service_is_enabled() {
	if booted_with_systemd; then
		systemctl is-enabled --quiet "$1" 2>/dev/null
	else
		[ -e "/etc/runlevels/default/$1" ]
	fi
}

service_enable() {
	if booted_with_systemd; then systemctl --quiet enable "$1"; else rc-update --quiet add "$1" default; fi
}

service_disable() {
	if booted_with_systemd; then systemctl --quiet disable "$1"; else rc-update --quiet delete "$1" default; fi
}

# Whether the battery or its charger has one of the kernel's usual switches for limit_charging.sh.
can_stop_charging() {
	for switch in /sys/class/power_supply/*/charge_control_end_threshold; do
		[ ! -e "$switch" ] || return 0
	done
	grep -qs inhibit-charge /sys/class/power_supply/*/charge_behaviour
}

# Whether the charger has a switch that limit_charging.sh uses only on request.
has_untried_switch() {
	for switch in bq24190-charger/charge_type pmi8998-charger/status pm660-charger/status; do
		[ ! -e "/sys/class/power_supply/$switch" ] || return 0
	done
	return 1
}

# install_package NAME... Steps run at the same time, and apk and apt fail at once if their lock is
# taken, unless they get a time to wait.
install_package() {
	echo "installing $*"
	if have apk; then
		apk add --wait 1800 --no-interactive "$@"
	elif have apt-get; then
		# That time does not apply to apt's lock on its lists.
		flock /etc/apt apt-get update -qq &&
			DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=1800 install -y -qq "$@"
	fi </dev/null >/dev/null && return
	echo "cannot install $*; check that the phone reaches the internet, or install it by hand" >&2
	return 1
}

# user_in_group USER GROUP
user_in_group() { id -nG "$1" 2>/dev/null | tr ' ' '\n' | grep -qx "$2"; }

# wait_for SECONDS COMMAND...: retries COMMAND for about SECONDS + 2, then fails. At first it tries ten
# times a second, because Docker often starts within a second.
wait_for() {
	left=$1 often=30
	shift
	until "$@" </dev/null >/dev/null 2>&1; do
		if [ "$often" -gt 0 ] && sleep 0.1 2>/dev/null; then
			often=$((often - 1))
			continue
		fi
		left=$((left - 1))
		[ "$left" -gt 0 ] || return 1
		sleep 1
	done
}

# yes_or_no COMMAND...: prints whether COMMAND succeeds
yes_or_no() { if "$@" >/dev/null 2>&1; then echo yes; else echo no; fi; }

# bounded SECONDS COMMAND...: stops COMMAND after that time, if the phone has `timeout`
bounded() {
	seconds=$1
	shift
	if have timeout; then timeout "$seconds" "$@"; else "$@"; fi
}

# `DEVICE UUID`: the wifi device that NetworkManager manages, and the profile that it is on, or nothing
# after the space. Fails where there is no such device.
wifi_device() {
	have nmcli || return 1
	devices=$(bounded 10 nmcli -e no -t -f DEVICE,TYPE,STATE,CON-UUID device status 2>/dev/null) || return 1
	devices=$(printf '%s\n' "$devices" | sed -n '/:unmanaged:/d; /:wifi:/{s/:wifi:[^:]*:/ /p;q;}')
	[ -n "$devices" ] && printf '%s\n' "$devices"
}

# wifi_forget KEPT NAME [NETWORK...]: deletes each wifi profile of this name or for one of these networks,
# and what an interrupted switch left, but not the profile with the UUID KEPT
wifi_forget() {
	kept=$1 name=$2
	shift 2
	wifis=$(nmcli -e no -t -f UUID,TYPE connection show | sed -n 's/:802-11-wireless$//p')
	# shellcheck disable=SC2086
	unwanted=$(nmcli -e no -t -f connection.uuid,connection.id,802-11-wireless.ssid connection show $wifis |
		while IFS= read -r line; do
			case $line in
			connection.uuid:*) uuid=${line#*:} ;;
			connection.id:"$name" | connection.id:"$WIFI_CANDIDATE") echo "$uuid" ;;
			802-11-wireless.ssid:*) for network in "$@"; do [ "${line#*:}" != "$network" ] || echo "$uuid"; done ;;
			esac
		done | sort -u | grep -vxF "$kept") || return 0
	# shellcheck disable=SC2086
	nmcli connection delete $unwanted >/dev/null
}

# The last lines of Docker's log, for an error.
docker_last_words() {
	if booted_with_systemd; then
		journalctl -u docker -n 8 --no-pager 2>/dev/null || true
	else
		tail -n 8 /var/log/docker.log 2>/dev/null || true
	fi
}

# links_left [LINK...]: VXLAN links in the phone's own network namespace; of LINK..., if given. Docker
# makes a link here and moves it into an overlay network at once. One that stays is left over from a
# Docker that was stopped, and Docker then fails to make the network again: "file exists".
links_left() {
	if [ $# -eq 0 ]; then set -- /sys/class/net/vx-*; fi
	for link in "$@"; do
		if [ -e "/sys/class/net/${link##*/}" ]; then printf '%s\n' "${link##*/}"; fi
	done
}

# clear_links LINK...
clear_links() {
	for link in "$@"; do ip link delete "$link" 2>/dev/null || true; done
}

# docker_restart: whether it answers again
docker_restart() {
	service_do stop docker || return 1
	# shellcheck disable=SC2046
	clear_links $(links_left)
	service_do start docker && wait_for 60 docker info
}

# Whether a newer kernel was installed since boot: then the running kernel has no modules any more.
kernel_was_upgraded() { [ ! -d "/lib/modules/$(uname -r)" ] && [ -n "$(ls /lib/modules 2>/dev/null)" ]; }
KERNEL_UPGRADED='the kernel was upgraded; reboot the phone'

# A manager is back when it and the others agree on who leads them.
docker_is_back_in_swarm() {
	state=$(docker info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}') || return 1
	case $state in
	'active true') docker node ls ;;
	'pending '*) return 1 ;;
	esac
}

# docker_root FOLDER: the nearest existing folder for Docker's data. FOLDER is Docker's DockerRootDir,
# or empty if Docker does not answer.
docker_root() {
	folder=$1
	[ -n "$folder" ] || [ ! -r /etc/docker/daemon.json ] ||
		folder=$(sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/docker/daemon.json)
	folder=${folder:-/var/lib/docker}
	until [ -d "$folder/" ]; do folder=${folder%/*}; done
	printf '%s\n' "${folder:-/}"
}

free_mb() { df -Pm "$1" | awk 'NR == 2 { print $4 }'; }

reserve_folder() { printf '%s\n' "$(docker_root '')/cloudlet-reserve"; }

# make_room [LAST]: on a full disk, frees one of the files 1 to LAST of keep_reserves.sh; those above 8 are for Docker's
# starts. Only one, because a service may take it at once. df cannot say whether root may still write, so this tries.
make_room() {
	(
		cd "$(reserve_folder)" && [ "$(free_mb .)" -lt 8 ] || exit 0
		fallocate -l 4M probe || for part in $(seq "${1:-8}"); do if rm "$part"; then break; fi; done
		rm -f probe
	) 2>/dev/null
}

# Docker's command line, with a NUL after each word. If Docker does not run, the one that OpenRC would use.
docker_command_line() {
	for pid in $(pidof dockerd); do
		cat "/proc/$pid/cmdline"
		return
	done
	[ ! -r "$DOCKER_SETTINGS" ] || (
		# The owner wrote this file for a plain shell, and its words must be split.
		set +eu
		# shellcheck source=/dev/null
		. "$DOCKER_SETTINGS" >/dev/null 2>&1
		# shellcheck disable=SC2086
		printf '%s\000' dockerd ${DOCKER_OPTS-}
	)
}

# Whether Docker makes its rules with iptables; its settings may forbid rules, or choose another way.
docker_uses_iptables() {
	have iptables &&
		! { cat /etc/docker/daemon.json 2>/dev/null && docker_command_line; } | grep -qaE 'iptables|firewall-backend'
}

# Whether Docker's firewall rules are missing, as after a restart of the firewall. Only a restart of
# Docker makes them again.
docker_rules_are_gone() { ! iptables -w -t nat -n -L DOCKER >/dev/null 2>&1 && docker_uses_iptables; }

docker_awaits_wifi() {
	if booted_with_systemd; then
		[ -s "$DOCKER_UNIT" ]
	else
		[ -x "$WIFI_ONLINE" ] && grep -qxF "$SETTINGS_BEGIN" "$DOCKER_SETTINGS" 2>/dev/null
	fi
}

# Whether a firewall like postmarketOS's runs, which drops everything that no rule allows.
firewall_drops() {
	have nft && nft list table inet filter 2>/dev/null | grep -Eq 'hook (input|forward) .*policy drop'
}

# firewall_marks <RULES: how many of our rules let the swarm in, and for which place: `3 ADDRESS PORT`
firewall_marks() {
	sed -n "s/.*comment \"$FIREWALL_MARK \([^\"]*\)\".*/\1/p" | sort | uniq -c | awk '{ print $1, $2, $3 }'
}

# Whether containers can reach other networks, by our rule or another one. postmarketOS's own rule
# comes with Docker's package, and is loaded at the next boot only.
containers_get_out() {
	rules=$(nft list chain inet filter forward 2>/dev/null) || return 0
	case $rules in *'policy drop'*) ;; *) return 0 ;; esac
	printf '%s\n' "$rules" | grep 'iifname.*"docker' | grep -q accept
}

# Commands for nft that delete our rules.
firewall_removals() {
	for chain in input forward; do
		nft -a list chain inet filter "$chain" 2>/dev/null |
			sed -n "s/.*comment \"cloudlet-.*# handle \([0-9]*\).*/delete rule inet filter $chain handle \1/p"
	done
}

# put_file FILE MODE TEXT: writes the file in one step; fails if it has this text already
put_file() {
	[ "$(cat "$1" 2>/dev/null)" != "$3" ] || return 1
	make_room
	# Callers use this function as a condition, so `set -e` would not keep half a file from replacing the old one.
	{ mkdir -p "${1%/*}" && printf '%s\n' "$3" >"$1.new"; } || die "cannot write $1; check that the phone's disk is not full"
	chmod "$2" "$1.new"
	mv "$1.new" "$1"
}

# clock_is_off EPOCH: whether the clock is wrong by more than 5 s; sets $off
clock_is_off() {
	off=$(($(date -u +%s) - $1))
	[ "$off" -gt 5 ] || [ "$off" -lt -5 ]
}

# set_clock EPOCH. Swarm refuses certificates if clocks differ by an hour. Some phones do not allow to set
# the clock, and BusyBox's date does not report that, so we look at the clock again.
set_clock() {
	clock_is_off "$1" || return 0
	date -u -s "@$1" >/dev/null 2>&1 || true
	! clock_is_off "$1" ||
		die "the clock is wrong by $off s and cannot be set, so the swarm would refuse this phone"
}
