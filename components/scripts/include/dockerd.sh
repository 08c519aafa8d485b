# For programs that watch Docker. Its diagnostic port takes orders, but only from programs on this phone.
# shellcheck shell=sh

REQUEST_SECONDS=60
DOCKER_ANSWER_SECONDS=30

docker_log() {
	if booted_with_systemd; then
		journalctl --follow --lines=0 --output=cat --unit=docker
	else
		tail -n 0 -F /var/log/docker.log
	fi
}

# ask REQUEST: prints the answer of the diagnostic port. Call open_port first.
ask() {
	set -- "http://127.0.0.1:$port/$1"
	if have wget; then
		# GNU wget would repeat its own timeout 20 times.
		timeout "$REQUEST_SECONDS" wget -q -O - "$1"
	elif have busybox; then
		timeout "$REQUEST_SECONDS" busybox wget -q -O - "$1"
	else
		curl -s -m "$REQUEST_SECONDS" "$1"
	fi 2>/dev/null
}

# Sets $port, and opens it if it is closed. Docker opens the port when SIGHUP makes it read its settings again. That
# signal would end a Docker that starts and does not answer yet.
open_port() {
	port=$(sed -n 's/.*"network-diagnostic-port" *: *\([0-9]*\).*/\1/p' /etc/docker/daemon.json)
	[ -n "$port" ] || return
	if ! ask ready >/dev/null; then
		timeout "$DOCKER_ANSWER_SECONDS" docker version >/dev/null 2>&1 || return
		kill -HUP "$(pidof dockerd)"
		sleep 1
	fi
}

# The addresses of the phones that Docker reaches, and this one's.
members() { ask clusterpeers | sed -n 's/.* -> //p'; }

# join_phones LINES, each with an address
join_phones() { ask "join?members=$(printf '%s' "$1" | tr '\n' ,)"; }

# Makes Docker exchange its lists of services with the other phones. Docker does that when it joins a network, so
# this leaves and joins cloudlet-names, a network that exists only for this purpose.
exchange() {
	local reached
	reached=$(members)
	# Docker retries only the addresses of its last join. So a phone that is alone must not join itself.
	if [ "$(echo "$reached" | wc -l)" -gt 1 ]; then
		join_phones "$reached"
	fi
	ask 'leavenetwork?nid=cloudlet-names'
	ask 'joinnetwork?nid=cloudlet-names'
} >/dev/null

about_docker() { timeout "$DOCKER_ANSWER_SECONDS" docker info --format "$1" 2>/dev/null; }

# OpenRC stops only the program's own shell.
stop_children_at_end() { trap 'trap "" TERM; kill 0; exit 0' TERM; }
