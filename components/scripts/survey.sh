# survey.sh USER [facts|space]: prints the phone's facts and state as name=value lines, or only the facts. It changes
# nothing and never fails: it leaves out what it cannot read. Only root can read the firewall.
# SECONDS_FOR_ONE, in a line before this text, limits how long Docker and NetworkManager may take.
# shellcheck shell=sh

SECONDS_FOR_ONE=${SECONDS_FOR_ONE:-8}

# first_line FILE
first_line() {
	line=''
	[ ! -r "$1" ] || read -r line <"$1" 2>/dev/null || true
	printf '%s\n' "$line"
}

model() {
	if [ -r /sys/firmware/devicetree/base/model ]; then
		tr -d '\000' </sys/firmware/devicetree/base/model
	elif [ -r /sys/class/dmi/id/product_name ]; then
		first_line /sys/class/dmi/id/product_name
	else
		uname -m
	fi
}

os_release() { (
	# shellcheck source=/dev/null
	. /etc/os-release && printf '%s\n' "${PRETTY_NAME:-$ID}"
) 2>/dev/null; }

machine() {
	printf 'model=%s\n' "$(model)"
	printf 'kernel=%s\n' "$(uname -r)"
	printf 'os=%s\n' "$(os_release)"
	awk '/^MemTotal:/ { printf "memory_mb=%d\n", $2 / 1024 }
		/^MemAvailable:/ { printf "free_memory_mb=%d\n", $2 / 1024 }' /proc/meminfo
}

battery() {
	for supply in /sys/class/power_supply/*; do
		if [ "$(first_line "$supply/type")" = Battery ]; then
			printf 'battery_percent=%s\n' "$(first_line "$supply/capacity")"
			[ ! -r "$supply/temp" ] || printf 'battery_decidegrees=%s\n' "$(first_line "$supply/temp")"
			printf 'battery_can_stop=%s\n' "$(yes_or_no can_stop_charging)"
			if has_untried_switch; then echo battery_untried_switch=yes; fi
			return
		fi
	done
}

disk() {
	free_mb "$(docker_root "$(printf '%s\n' "$info" | sed -n 's/^docker_root=//p')")" 2>/dev/null | sed 's/^/free_disk_mb=/'
}

# docker_info SECONDS
docker_info() {
	# Without the engine, some versions of the command fail and others leave its fields empty.
	bounded "$1" docker info --format 'architecture={{.Architecture}}
docker_version={{.ServerVersion}}
docker_root={{.DockerRootDir}}
containers_running={{.ContainersRunning}}
swarm_state={{.Swarm.LocalNodeState}}
swarm_node_id={{.Swarm.NodeID}}
swarm_address={{.Swarm.NodeAddr}}
swarm_manager={{.Swarm.ControlAvailable}}
swarm_id={{with .Swarm.Cluster}}{{.ID}}{{end}}
swarm_error={{.Swarm.Error}}' 2>/dev/null
}

engine() {
	info='' docker_runs=''
	if ! have dockerd; then
		echo docker=missing
		return
	fi
	info=$(docker_info "$SECONDS_FOR_ONE") || true
	case $info in
	*docker_version=[0-9]*) ;;
	*)
		# A manager that was removed while it ran asks the others for 20 s before it answers. An engine
		# that hangs does not even print its version.
		if bounded 3 docker version >/dev/null 2>&1; then info=$(docker_info 25) || true; fi
		;;
	esac
	case $info in
	*docker_version=[0-9]*)
		docker_runs=yes
		printf 'docker=running\n%s\n' "$info"
		;;
	*) if service_do status docker; then echo docker=silent; else echo docker=stopped; fi ;;
	esac
}

# The files that engine.sh writes on this phone.
engine_files() {
	if [ -e /proc/net/ip_vs ]; then
		echo "$MODULES_FILE"
	fi
	if booted_with_systemd; then
		printf '%s\n' "$DOCKER_UNIT" "$AWAKE_SYSTEMD"
		if systemctl cat systemd-oomd.service >/dev/null 2>&1; then
			printf '%s\n' "$OOMD_SLICE" "$OOMD_ROOT"
		fi
	else
		printf '%s\n' "$WIFI_ONLINE" "$DOCKER_SETTINGS"
		if [ -d /etc/elogind ]; then
			echo "$AWAKE_ELOGIND"
		fi
	fi
}

missing_engine_files() {
	for file in $(engine_files); do
		if [ ! -s "$file" ]; then
			echo "$file"
		fi
	done
}

# docker_settings USER
docker_settings() {
	have dockerd || return 0
	if [ -n "$docker_runs" ] && [ "$root" = yes ] && docker_rules_are_gone; then echo docker_rules=gone; fi
	printf 'docker_at_boot=%s\n' "$(yes_or_no service_is_enabled docker)"
	[ -z "$device" ] || printf 'docker_awaits_wifi=%s\n' "$(yes_or_no docker_awaits_wifi)"
	# The user may not see into a folder that only root can open.
	[ "$root" = no ] || printf 'missing_files=%s\n' "$(missing_engine_files | tr '\n' ' ')"
	printf 'user_may_use_docker=%s\n' "$(yes_or_no user_in_group "$1" docker)"
	printf 'daemon_json=%s\n' "$(base64 2>/dev/null </etc/docker/daemon.json | tr -d '\n')"
}

wifi() {
	[ -n "$device" ] || return 0
	printf 'wifi_device=%s\n' "$device"
	[ -n "$profile" ] || return 0
	bounded "$SECONDS_FOR_ONE" nmcli -e no -g "802-11-wireless.ssid,connection.autoconnect,connection.autoconnect-priority" \
		connection show "$profile" 2>/dev/null | {
		read -r ssid && read -r autoconnect && read -r priority &&
			printf 'wifi_ssid=%s\nwifi_autoconnect=%s\nwifi_priority=%s\n' "$ssid" "$autoconnect" "$priority"
	} || true
	bounded "$SECONDS_FOR_ONE" nmcli -e no -t -f IN-USE,SIGNAL device wifi list ifname "$device" --rescan no 2>/dev/null |
		sed -n 's/^\*:/wifi_signal=/p'
}

firewall() {
	[ "$root" = yes ] || return 0
	if ! firewall_drops; then
		echo firewall=none
		return
	fi
	echo firewall=drops
	printf 'firewall_lets_in=%s\n' "$(nft list chain inet filter input | firewall_marks)"
	printf 'firewall_at_boot=%s\n' "$([ ! -r "$FIREWALL_FILE" ] || firewall_marks <"$FIREWALL_FILE")"
	printf 'containers_get_out=%s\n' "$(yes_or_no containers_get_out)"
}

# The MB that are used on Docker's disk besides the reserve, and those of each container's logs.
space() {
	cd "$(docker info --format '{{.DockerRootDir}}')/containers" || exit
	df -Pm . | awk -v reserve="$(du -sm "$(reserve_folder)")" 'NR == 2 { print $3 - reserve, "used" }'
	du -smx -- * || true
}

main() {
	if [ "${2-}" = space ]; then space && return; fi
	# First the clock, because cloudlet compares it with its own at once.
	printf 'clock=%s\n' "$(date -u +%s)"
	if [ "$(id -u)" = 0 ]; then root=yes; else root=no; fi
	printf 'root=%s\n' "$root"
	links=$(links_left)
	machine
	battery
	engine
	if [ "${2-}" = facts ]; then
		disk
		return
	fi
	profile=$(wifi_device || true)
	device=${profile%% *} profile=${profile#* }
	docker_settings "$1"
	disk
	printf 'certificate=%s\n' "$(cat "$HELD/acme/validity" "$HELD/acme/error" 2>/dev/null | tr '\n' ' ')"
	wifi
	firewall
	tail -q -n 100 "$HELD/repairs" /run/cloudlet-watchdog.unreached 2>/dev/null || true
	# shellcheck disable=SC2086
	[ -z "$links" ] || printf 'docker_links_left=%s\n' "$(links_left $links | xargs)"
}

main "$@"
