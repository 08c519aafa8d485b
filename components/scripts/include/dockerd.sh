# For programs that watch Docker. Its diagnostic port takes orders, but only from programs on this phone.
# shellcheck shell=sh

docker_log() {
	if booted_with_systemd; then
		journalctl --follow --lines=0 --output=cat --unit=docker
	else
		tail -n 0 -F /var/log/docker.log
	fi
}

ask() {
	set -- "http://127.0.0.1:$port/$1"
	if have wget; then
		wget -q -T 60 -O - "$1"
	elif have curl; then
		curl -s -m 60 "$1"
	else
		timeout 60 busybox wget -q -O - "$1"
	fi 2>/dev/null
}

# Docker opens the port when it reads its settings again. The signal for that would end a Docker that starts and
# does not answer yet.
open_port() {
	port=$(sed -n 's/.*"network-diagnostic-port" *: *\([0-9]*\).*/\1/p' /etc/docker/daemon.json)
	[ -n "$port" ] || return
	ask ready >/dev/null || {
		docker version >/dev/null 2>&1 || return
		kill -HUP "$(pidof dockerd)"
		sleep 1
	}
}

about_docker() { timeout 30 docker info --format "$1" 2>/dev/null; }

# OpenRC stops only the program's own shell.
stop_children_at_end() { trap 'trap "" TERM; kill 0; exit 0' TERM; }
