# Functions for all scripts here: cloudlet sends this text before each script. POSIX sh, for BusyBox.
# Each script ends in one call of main. So sh has read the whole text before anything runs, and no
# program that main starts can read the rest of it from standard input.
# A script gets only the definitions that it names. `needed_parts` in remote/shell.py says which form they must have.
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

booted_with_systemd() { [ -d /run/systemd/system ]; }

# On a busy phone, OpenRC can miss the end of a service's script. It then has no child, and waits forever for the
# exit status on its own pipe: https://github.com/OpenRC/openrc/issues/895
# So this writes the status 0 into the pipe of each OpenRC without a child. It fails if no OpenRC runs.
wake_openrc() {
	local pids pid pipe
	pids=$(pidof openrc-run) || return
	for pid in $pids; do
		if grep -qs "^PPid:.$pid\$" /proc/[0-9]*/status; then
			continue
		fi
		for pipe in "/proc/$pid/fd/"[3-9]; do
			if [ -p "$pipe" ] && printf '\0\0\0\0' >"$pipe"; then
				break
			fi
		done
	done
}

# service_do start|stop|restart|status NAME
service_do() {
	local status=0
	if booted_with_systemd; then
		case $1 in
		status) systemctl is-active --quiet "$2" ;;
		*) systemctl "$1" "$2" ;;
		esac
	else
		while sleep 4; do
			wake_openrc || break
		done &
		# Without setsid, the service would end with the caller's process group.
		setsid rc-service "$2" "$1" || status=$?
		kill -9 $! || true
		return "$status"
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
	if booted_with_systemd; then
		systemctl --quiet enable "$1"
	else
		rc-update --quiet add "$1" default
	fi
}

service_disable() {
	if booted_with_systemd; then
		systemctl --quiet disable "$1"
	else
		rc-update --quiet delete "$1" default
	fi
}

# Whether the battery or its charger has one of the kernel's usual switches for limit_charging.sh.
can_stop_charging() {
	local switch
	for switch in /sys/class/power_supply/*/charge_control_end_threshold; do
		if [ -e "$switch" ]; then
			return 0
		fi
	done
	grep -qs inhibit-charge /sys/class/power_supply/*/charge_behaviour
}

# Whether the charger has a switch that limit_charging.sh uses only on request.
has_untried_switch() {
	local switch
	for switch in bq24190-charger/charge_type pmi8998-charger/status pm660-charger/status; do
		if [ -e "/sys/class/power_supply/$switch" ]; then
			return 0
		fi
	done
	return 1
}

# run_package_manager NAME... Steps run at the same time, and apk and apt fail at once if their lock is
# taken, unless they get a time to wait.
run_package_manager() {
	if have apk; then
		apk add --wait "$PACKAGE_LOCK_SECONDS" --no-interactive "$@"
	elif have apt-get; then
		# That time does not apply to apt's lock on its lists.
		flock /etc/apt apt-get update -qq || return
		DEBIAN_FRONTEND=noninteractive apt-get -o "DPkg::Lock::Timeout=$PACKAGE_LOCK_SECONDS" install -y -qq "$@"
	fi
}

# apk_leaps <PLAN: prints each change in a plan of apk that no stable release of Alpine makes: a package is
# removed, or gets a different major or minor version. For musl, each new version counts.
# A line of the plan is `(2/14) Upgrading musl (1.2.4-r2 -> 1.2.5-r10)`.
apk_leaps() {
	sed -n 's/^( *[0-9]*\/[0-9]*) \(.*\))$/\1/p' | tr -d '(' | awk '
		function series(name, version, parts) {
			sub(/-r[0-9]+$/, "", version)
			split(version, parts, /[._]/)
			return name == "musl" ? version : parts[1] "." parts[2]
		}
		$1 == "Purging" { print $2, $3, "is removed" }
		$4 == "->" && series($2, $3) != series($2, $5) { print $2, $3, $4, $5 }'
}

# apk_base_upgrades: prints the newer versions of the system's base, as lines of a plan. `apk upgrade --simulate` prints
# only an error if any package has a conflict or a repository is missing, although `apk add` then works.
# A line of the list is `musl-1.2.4-r2  < 1.2.5-r10`.
apk_base_upgrades() {
	apk version -l '<' 2>/dev/null |
		sed -En 's/^(alpine-release|musl|libcrypto3)-([0-9][^ ]*) +< ([^ ]+).*/(1\/1) Upgrading \1 (\2 -> \3)/p'
}

# apk_misfits NAME...: prints how the system differs from the one for which these packages were built. apk would
# replace only a part of the system. It would also keep a library that is too old for the new programs:
# https://github.com/alpinelinux/docker-alpine/issues/383
apk_misfits() {
	# A simulation does not fetch the lists. If apk fails here, the installation prints why.
	apk update --wait "$PACKAGE_LOCK_SECONDS" >/dev/null 2>&1 || true
	apk_base_upgrades | apk_leaps
	apk add --simulate "$@" 2>/dev/null | apk_leaps
}

# refuse_old_system NAME...
refuse_old_system() {
	local misfits
	have apk || return 0
	misfits=$(apk_misfits "$@" </dev/null | awk '!seen[$0]++ && ++count <= 3 { printf "%s%s", (count > 1 ? ", " : ""), $0 }')
	if [ -n "$misfits" ]; then
		die "the system is too old for today's package $1 ($misfits), so cloudlet installed nothing. Flash a" \
			"current image; or run \`sudo apk upgrade --available\` on the phone, and reboot it"
	fi
}

# install_package NAME...
install_package() {
	refuse_old_system "$@"
	echo "installing $*"
	if ! run_package_manager "$@" </dev/null >/dev/null; then
		echo "cannot install $*; check that the phone reaches the internet, or install it by hand" >&2
		return 1
	fi
}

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

# Prints `DEVICE UUID`: the wifi device that NetworkManager manages, and its present profile. UUID is empty if
# the device is on no network. Fails if there is no such device.
wifi_device() {
	local devices
	have nmcli || return 1
	devices=$(bounded 10 nmcli -e no -t -f DEVICE,TYPE,STATE,CON-UUID device status 2>/dev/null) || return 1
	devices=$(printf '%s\n' "$devices" | sed -n '/:unmanaged:/d; /:wifi:/{s/:wifi:[^:]*:/ /p;q;}')
	[ -n "$devices" ] || return 1
	printf '%s\n' "$devices"
}

# wifi_profiles NAME [NETWORK...] <SETTINGS: prints the UUID of each profile that has this name, is for one of
# these networks, or is left from an interrupted switch
wifi_profiles() {
	local name="$1"
	local line uuid network
	shift
	while IFS= read -r line; do
		case $line in
		connection.uuid:*) uuid=${line#*:} ;;
		connection.id:"$name" | connection.id:"$WIFI_CANDIDATE") echo "$uuid" ;;
		802-11-wireless.ssid:*)
			for network in "$@"; do
				if [ "${line#*:}" = "$network" ]; then
					echo "$uuid"
				fi
			done
			;;
		esac
	done
}

# wifi_forget KEPT NAME [NETWORK...]: deletes the profiles of wifi_profiles, except the one with the UUID KEPT
wifi_forget() {
	local kept="$1"
	local wifis unwanted
	shift
	wifis=$(nmcli -e no -t -f UUID,TYPE connection show | sed -n 's/:802-11-wireless$//p')
	# shellcheck disable=SC2086 # a list of UUIDs
	unwanted=$(nmcli -e no -t -f connection.uuid,connection.id,802-11-wireless.ssid connection show $wifis |
		wifi_profiles "$@" | sort -u | grep -vxF "$kept") || return 0
	# shellcheck disable=SC2086 # a list of UUIDs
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
	local link
	if [ $# -eq 0 ]; then
		set -- /sys/class/net/vx-*
	fi
	for link in "$@"; do
		if [ -e "/sys/class/net/${link##*/}" ]; then
			printf '%s\n' "${link##*/}"
		fi
	done
}

# clear_links LINK...
clear_links() {
	local link
	for link in "$@"; do
		ip link delete "$link" 2>/dev/null || true
	done
}

# Call it only while Docker is stopped, because Docker may be about to move a new link.
clear_all_links() {
	# shellcheck disable=SC2046 # a list of names
	clear_links $(links_left)
}

# Restarts Docker, and fails if it does not answer afterwards.
docker_restart() {
	service_do stop docker || return 1
	clear_all_links
	service_do start docker || return
	wait_for "$DOCKER_START_SECONDS" docker info
}

# Whether a newer kernel was installed since boot: then the running kernel has no modules any more.
kernel_was_upgraded() { [ ! -d "/lib/modules/$(uname -r)" ] && [ -n "$(ls /lib/modules 2>/dev/null)" ]; }
# shellcheck disable=SC2034 # preflight.sh and engine.sh print it
KERNEL_UPGRADED='the kernel was upgraded; reboot the phone'

# Prints the options that the kernel lacks for an encrypted overlay network. Fails if the kernel does not publish its
# configuration.
missing_for_encryption() {
	local present option
	[ -r /proc/config.gz ] || return
	present=$(zcat /proc/config.gz | grep -E '^CONFIG_(XFRM|INET_ESP|NETFILTER_XT_MATCH).*=[ym]$') || true
	for option in XFRM_USER INET_ESP NETFILTER_XT_MATCH_BPF NETFILTER_XT_MATCH_POLICY; do
		contains "$present" "CONFIG_$option=" || printf ' %s' "$option"
	done
}

# A manager is back when it and the others agree on who leads them.
docker_is_back_in_swarm() {
	local state
	state=$(docker info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}') || return 1
	case $state in
	'active true') docker node ls ;;
	'pending '*) return 1 ;;
	esac
}

# confirm_missing VOLUME: ends the script unless the phone lacks the volume. `inspect` also fails if Docker does.
confirm_missing() {
	local present
	present=$(docker volume ls -q) || die "Docker has not listed its volumes"
	if printf '%s\n' "$present" | grep -qxF -e "$1"; then
		die "Docker has not described the volume $1"
	fi
}

# docker_root FOLDER: the nearest existing folder for Docker's data. FOLDER is Docker's DockerRootDir,
# or empty if Docker does not answer.
docker_root() {
	local folder="$1"
	if [ -z "$folder" ] && [ -r /etc/docker/daemon.json ]; then
		folder=$(sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/docker/daemon.json)
	fi
	folder=${folder:-/var/lib/docker}
	until [ -d "$folder/" ]; do
		folder=${folder%/*}
	done
	printf '%s\n' "${folder:-/}"
}

free_mb() { df -Pm "$1" | awk 'NR == 2 { print $4 }'; }

# unwrap_times [FIELD] <LINES: corrects the times that stat has printed in this field, or in the first. On a 32-bit
# phone, BusyBox's stat prints a time after January 2038 as a negative number.
unwrap_times() { awk -v field="${1:-1}" '$field < 0 { $field = sprintf("%.0f", $field + 4294967296) } 1'; }

# copy_kilobytes FOLDER: the disk that a copy needs. du is not enough, because BusyBox's cp and tar write the holes of
# sparse files. A running service may delete a file that find has just listed.
copy_kilobytes() {
	find "$1/" -exec stat -c '%h %d:%i %s' {} + 2>/dev/null |
		awk '$1 == 1 || !seen[$2]++ { blocks += int(($3 + 4095) / 4096) } END { printf "%.0f\n", 4 * blocks }'
}

reserve_folder() { printf '%s\n' "$(docker_root '')/cloudlet-reserve"; }

# make_room [LAST]: if the disk is full, deletes one of the files 1 to LAST of keep_reserves.sh. It deletes only one,
# because a service may fill the room at once.
make_room() {
	local last="${1:-$RESERVE_FILES_FOR_STEPS}"
	local number
	(
		cd "$(reserve_folder)" || exit 0
		[ "$(free_mb .)" -lt "$FULL_DISK_MB" ] || exit 0
		# df does not show the blocks that only root may use, so try to write.
		if ! fallocate -l 4M probe; then
			for number in $(seq "$last"); do
				if rm "$number"; then
					break
				fi
			done
		fi
		rm -f probe
	) 2>/dev/null
}

# Docker's command line, with a NUL after each word. If Docker does not run, the one that OpenRC would use.
docker_command_line() {
	local pid
	for pid in $(pidof dockerd); do
		cat "/proc/$pid/cmdline"
		return
	done
	[ -r "$DOCKER_SETTINGS" ] || return 0
	(
		# The owner wrote this file for a plain shell.
		set +eu
		# shellcheck source=/dev/null
		. "$DOCKER_SETTINGS" >/dev/null 2>&1
		# shellcheck disable=SC2086 # OpenRC splits these words, too
		printf '%s\000' dockerd ${DOCKER_OPTS-}
	)
}

# Whether Docker makes its rules with iptables; its settings may forbid rules, or choose another way.
docker_uses_iptables() {
	have iptables || return 1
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

# firewall_marks <RULES: prints `COUNT ADDRESS PORT`: how many of our rules let the swarm in, and for which address of
# the phone and which data path port network.sh wrote them
firewall_marks() {
	sed -n "s/.*comment \"$FIREWALL_MARK \([^\"]*\)\".*/\1/p" | sort | uniq -c | awk '{ print $1, $2, $3 }'
}

# Whether containers can reach other networks, by our rule or another one. postmarketOS's own rule
# comes with Docker's package, and is loaded at the next boot only.
containers_get_out() {
	local rules
	rules=$(nft list chain inet filter forward 2>/dev/null) || return 0
	contains "$rules" 'policy drop' || return 0
	printf '%s\n' "$rules" | grep 'iifname.*"docker' | grep -q accept
}

# Commands for nft that delete our rules.
firewall_removals() {
	local chain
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

# clock_is_off EPOCH: whether the clock is too wrong. Sets $clock_error to the seconds by which it is ahead.
clock_is_off() {
	clock_error=$(($(date -u +%s) - $1))
	[ "${clock_error#-}" -gt "$CLOCK_TOLERANCE_SECONDS" ]
}

# set_clock EPOCH. Swarm refuses certificates if clocks differ by an hour. Some phones do not allow to set
# the clock, and BusyBox's date does not report that, so we look at the clock again.
set_clock() {
	clock_is_off "$1" || return 0
	date -u -s "@$1" >/dev/null 2>&1 || true
	if clock_is_off "$1"; then
		die "the clock is wrong by $clock_error s and cannot be set, so the swarm would refuse this phone"
	fi
}
