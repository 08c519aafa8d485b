# The proxy's folder on a manager, and how the proxy loads it again.
# shellcheck shell=sh

PROXY_SERVICE=cloudlet-names_proxy
# shellcheck disable=SC2034 # for the scripts that include this file
FOLDER=$CLOUDLET_DIR/names

# A proxy that does not run reads the files when it starts. One that has just started does not answer yet.
try_reload() {
	local containers container
	containers=$(docker ps -q --filter "label=com.docker.swarm.service.name=$PROXY_SERVICE") || return
	for container in $containers; do
		docker exec "$container" caddy reload --force --config /names/Caddyfile --adapter caddyfile || return
	done
}
