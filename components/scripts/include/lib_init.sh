# For lib.sh: starts, stops and enables services, with OpenRC or systemd.
# shellcheck shell=sh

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
