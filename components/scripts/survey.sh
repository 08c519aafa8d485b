# survey.sh USER [facts|space|links]: prints the phone's facts and state as name=value lines, or only the facts. With
# `links`, it also tries WireGuard's links, which takes seconds if a phone is off. It changes
# nothing and never fails: it leaves out what it cannot read. Only root can read the firewall.
# SECONDS_FOR_ONE, in a line before this text, limits how long Docker and NetworkManager may take.
# shellcheck shell=sh
. include/charger.sh
. include/engine_files.sh
. include/wireguard.sh

SECONDS_FOR_ONE=${SECONDS_FOR_ONE:-8}
# A manager that was removed while it ran asks the others for 20 s before it answers.
REMOVED_MANAGER_SECONDS=25
LINK_SECONDS=3

# first_line FILE
first_line() {
	local line=''
	if [ -r "$1" ]; then
		read -r line <"$1" 2>/dev/null || true
	fi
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

os_release() (
	# shellcheck source=/dev/null
	. /etc/os-release || exit
	printf '%s\n' "${PRETTY_NAME:-$ID}"
)

machine() {
	local missing
	if missing=$(missing_for_encryption); then
		printf 'can_encrypt=%s\n' "$(yes_or_no test -z "$missing")"
	fi
	printf 'model=%s\n' "$(model)"
	printf 'kernel=%s\n' "$(uname -r)"
	printf 'os=%s\n' "$(os_release 2>/dev/null)"
	awk '/^MemTotal:/ { printf "memory_mb=%d\n", $2 / 1024 }
		/^MemAvailable:/ { printf "free_memory_mb=%d\n", $2 / 1024 }' /proc/meminfo
}

charge_limit() {
	if ! find_switch; then
		echo 100 no-switch
	elif ! charge_state; then
		echo 100 off
	fi
}

battery() {
	local value
	read_battery type || return 0
	read_battery capacity || true
	printf 'battery_percent=%s\n' "$value"
	if read_battery temp; then
		printf 'battery_decidegrees=%s\n' "$value"
	fi
	printf 'charge_limit=%s\n' "$(charge_limit)"
}

disk() {
	local reported
	reported=$(printf '%s\n' "$info" | sed -n 's/^docker_root=//p')
	free_mb "$(docker_root "$reported")" 2>/dev/null | sed 's/^/free_disk_mb=/'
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
swarm_raft_address={{range .Swarm.RemoteManagers}}{{if eq .NodeID $.Swarm.NodeID}}{{.Addr}}{{end}}{{end}}
swarm_manager={{.Swarm.ControlAvailable}}
swarm_id={{with .Swarm.Cluster}}{{.ID}}{{end}}
swarm_error={{.Swarm.Error}}' 2>/dev/null
}

# Whether $info comes from a Docker that runs.
has_version() {
	case $info in
	*docker_version=[0-9]*) return 0 ;;
	*) return 1 ;;
	esac
}

# Also sets $info to what docker_info printed.
engine() {
	info=''
	if ! have dockerd; then
		echo docker=missing
		return
	fi
	info=$(docker_info "$SECONDS_FOR_ONE") || true
	# A Docker that does not even print its version hangs.
	if ! has_version && bounded "$SECONDS_FOR_ONE" docker version >/dev/null 2>&1; then
		info=$(docker_info $((REMOVED_MANAGER_SECONDS + SECONDS_FOR_ONE))) || true
	fi
	if has_version; then
		printf 'docker=running\n%s\n' "$info"
	elif service_do status docker; then
		echo docker=silent
	else
		echo docker=stopped
	fi
}

missing_engine_files() {
	local file
	for file in $(engine_files); do
		if [ ! -s "$file" ]; then
			echo "$file"
		fi
	done
}

# docker_settings USER
docker_settings() {
	have dockerd || return 0
	if has_version && [ "$root" = yes ] && docker_rules_are_gone; then
		echo docker_rules=gone
	fi
	printf 'docker_at_boot=%s\n' "$(yes_or_no service_is_enabled docker)"
	if [ -n "$device" ]; then
		printf 'docker_awaits_wifi=%s\n' "$(yes_or_no docker_awaits_wifi)"
	fi
	# The user may not see into a folder that only root can open.
	if [ "$root" = yes ]; then
		printf 'missing_files=%s\n' "$(missing_engine_files | tr '\n' ' ')"
	fi
	printf 'user_may_use_docker=%s\n' "$(yes_or_no user_in_group "$1" docker)"
	printf 'daemon_json=%s\n' "$(base64 2>/dev/null </etc/docker/daemon.json | tr -d '\n')"
}

# print_profile <SETTINGS
print_profile() {
	local ssid autoconnect priority
	if read -r ssid && read -r autoconnect && read -r priority; then
		printf 'wifi_ssid=%s\nwifi_autoconnect=%s\nwifi_priority=%s\n' "$ssid" "$autoconnect" "$priority"
	fi
}

wifi() {
	[ -n "$device" ] || return 0
	printf 'wifi_device=%s\n' "$device"
	[ -n "$profile" ] || return 0
	bounded "$SECONDS_FOR_ONE" nmcli -e no -g "802-11-wireless.ssid,connection.autoconnect,connection.autoconnect-priority" \
		connection show "$profile" 2>/dev/null | print_profile
	bounded "$SECONDS_FOR_ONE" nmcli -e no -t -f IN-USE,SIGNAL device wifi list ifname "$device" --rescan no 2>/dev/null |
		sed -n 's/^\*:/wifi_signal=/p'
}

firewall() {
	local at_boot=''
	[ "$root" = yes ] || return 0
	if ! firewall_drops; then
		echo firewall=none
		return
	fi
	echo firewall=drops
	printf 'firewall_lets_in=%s\n' "$(nft list chain inet filter input | firewall_marks)"
	if [ -r "$FIREWALL_FILE" ]; then
		at_boot=$(firewall_marks <"$FIREWALL_FILE")
	fi
	printf 'firewall_at_boot=%s\n' "$at_boot"
	printf 'containers_get_out=%s\n' "$(yes_or_no containers_get_out)"
}

wireguard() {
	local switched
	[ -r "$WG_LINKS" ] || return 0
	printf 'plain_links=%s\n' "$(awk '$3 != "encrypted" { print $1 }' "$WG_LINKS" | xargs)"
	switched=$(awk '$3 != "plain" { print $1 }' "$WG_LINKS" | xargs)
	if wg_is_up; then
		# shellcheck disable=SC2086 # a list of addresses
		printf 'broken_links=%s\n' "$(broken_links "$LINK_SECONDS" $switched | xargs)"
	else
		printf 'broken_links=%s\n' "$switched"
	fi
}

# The MB that are used on Docker's disk besides the reserve, and those of each container's logs.
space() {
	cd "$(docker info --format '{{.DockerRootDir}}')/containers" || exit
	df -Pm . | awk -v reserve="$(du -sm "$(reserve_folder)")" 'NR == 2 { print $3 - reserve, "used" }'
	du -smx -- * || true
}

main() {
	# The functions above read $root, $device and $profile.
	local root device profile links
	if [ "${2-}" = space ]; then
		space || true
		return 0
	fi
	# First the clock, because cloudlet compares it with its own at once.
	printf 'clock=%s\n' "$(date -u +%s)"
	if [ "$(id -u)" = 0 ]; then
		root=yes
	else
		root=no
	fi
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
	device=${profile%% *}
	profile=${profile#* }
	docker_settings "$1"
	disk
	printf 'certificate=%s\n' "$(cat "$CLOUDLET_DIR/acme/validity" "$CLOUDLET_DIR/acme/error" 2>/dev/null | tr '\n' ' ')"
	ip -o -4 address show 2>/dev/null | awk -F '[ /]+' '{ all = all " " $4 } END { print "addresses=" all }'
	wifi
	firewall
	if [ "${2-}" = links ]; then
		wireguard
	fi
	tail -q -n 100 "$CLOUDLET_DIR/repairs" /run/cloudlet-watchdog.unreached /run/cloudlet-watchdog.unproven 2>/dev/null || true
	cat "$CLOUDLET_DIR/packages/state" "$CLOUDLET_DIR/packages/release" 2>/dev/null || true
	# Docker moves a new link at once, so only a link that was there during the whole survey is left over.
	if [ -n "$links" ]; then
		# shellcheck disable=SC2086 # a list of names
		printf 'docker_links_left=%s\n' "$(links_left $links | xargs)"
	fi
}

main "$@"
