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
	elif have busybox; then
		timeout 60 busybox wget -q -O - "$1"
	else
		curl -s -m 60 "$1"
	fi 2>/dev/null
}

# Docker opens the port when it reads its settings again. The signal for that would end a Docker that starts and
# does not answer yet.
open_port() {
	port=$(sed -n 's/.*"network-diagnostic-port" *: *\([0-9]*\).*/\1/p' /etc/docker/daemon.json)
	[ -n "$port" ] || return
	ask ready >/dev/null || {
		timeout 30 docker version >/dev/null 2>&1 || return
		kill -HUP "$(pidof dockerd)"
		sleep 1
	}
}

# The addresses of the phones that Docker reaches, and this one's.
members() { ask clusterpeers | sed -n 's/.* -> //p'; }

# join_phones LINES, each with an address
join_phones() { ask "join?members=$(printf '%s' "$1" | tr '\n' ,)"; }

# When a phone joins a network, Docker exchanges all lists with its members. cloudlet-names is for that only.
# Docker retries only the addresses of its last join. So a phone that is alone must not join itself.
exchange() {
	reached=$(members)
	[ "$(echo "$reached" | wc -l)" -lt 2 ] || join_phones "$reached"
	ask 'leavenetwork?nid=cloudlet-names'
	ask 'joinnetwork?nid=cloudlet-names'
} >/dev/null

about_docker() { timeout 30 docker info --format "$1" 2>/dev/null; }

# OpenRC stops only the program's own shell.
stop_children_at_end() { trap 'trap "" TERM; kill 0; exit 0' TERM; }
