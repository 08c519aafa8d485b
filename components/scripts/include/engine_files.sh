# Lists the files that engine.sh writes, for the scripts that check and remove them.
# shellcheck shell=sh

# Prints the files that engine.sh must have written on this phone.
engine_files() {
	if [ -e /proc/net/ip_vs ]; then
		echo "$MODULES_FILE"
	fi
	if booted_with_systemd; then
		printf '%s\n' "$DOCKER_UNIT" "$DOCKER_SOCKET_UNIT" "$AWAKE_SYSTEMD"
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

# Prints each file that engine.sh may have put into a folder of drop-ins, on any phone.
engine_drop_ins() {
	printf '%s\n' "$DOCKER_UNIT" "$DOCKER_SOCKET_UNIT" "$CONTAINERD_UNIT" "$OOMD_SLICE" "$OOMD_ROOT" \
		"$AWAKE_SYSTEMD" "$AWAKE_ELOGIND"
}
