# The proxy's folder on a manager, and how the proxy loads it again.
# shellcheck shell=sh disable=SC2034
FOLDER=$HELD/names

# A proxy that does not run reads the files when it starts. One that has just started does not answer yet.
try_reload() {
	for container in $(docker ps -q --filter label=com.docker.swarm.service.name=cloudlet-names_proxy); do
		docker exec "$container" caddy reload --force --config /names/Caddyfile --adapter caddyfile || return
	done
}
