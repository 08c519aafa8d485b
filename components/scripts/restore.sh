# restore.sh PHONE USER DOCKER_ENABLED DOCKER_RUNNING IN_DOCKER_GROUP [images] [volumes], as root; the
# three are yes or no, as contact.sh found them. Undoes what cloudlet and the swarm changed on the phone.
# Removes images and volumes only if the owner asked for it.
# shellcheck shell=sh
. include/charger.sh
. include/engine_files.sh
. include/graphical_interface.sh
. include/services.sh
. include/nft.sh
. include/wireguard.sh
. include/phones_only.sh
. include/sshd.sh

# Removes what Swarm leaves behind: stopped tasks with their anonymous volumes, and a network that the
# next join makes again.
remove_swarm_leftovers() {
	local container
	[ "$(docker info --format '{{.Swarm.LocalNodeState}}' 2>/dev/null)" = inactive ] || return 0
	docker ps -aq --filter label=com.docker.swarm.task.id | while read -r container; do
		docker rm -fv "$container" >/dev/null || echo "container $container could not be removed"
	done
	docker network rm docker_gwbridge >/dev/null 2>&1 || true
}

# Removes an old registry of the lab, which moved to another phone while this one was off.
remove_registry() {
	local container
	docker ps -aq --filter label=cloudlet.registry | while read -r container; do
		docker rm -f "$container" >/dev/null || echo "container $container could not be removed"
		docker volume rm cloudlet-registry >/dev/null || echo "volume cloudlet-registry could not be removed"
	done
}

remove_volumes() {
	local volumes volume
	if ! volumes=$(docker volume ls -q --filter label=com.docker.stack.namespace); then
		echo "the volumes could not be removed, because Docker has not listed them"
		return 0
	fi
	for volume in $volumes; do
		docker volume rm "$volume" >/dev/null || echo "volume $volume could not be removed"
	done
	rm -rf "$(docker_root '')/cloudlet-image-records"
	# Anybody with this phone could read backups whose generated password lies beside them.
	if [ -e /var/lib/cloudlet-copies/passwords ]; then
		rm -rf /var/lib/cloudlet-copies
	fi
}

# Removes our firewall rules.
close_firewall() {
	local removals
	if firewall_drops; then
		removals=$(firewall_removals)
		if [ -n "$removals" ]; then
			printf '%s\n' "$removals" | nft -f -
		fi
	fi
	rm -f "$FIREWALL_FILE"
}

# Removes our settings, which made Docker wait for the wifi, loaded ip_vs, protected its containers and kept the
# phone awake. Settings of others stay.
remove_settings() {
	local file
	if [ -e "$WIFI_ONLINE" ]; then
		# Stopping it would stop a Docker that was running before cloudlet came.
		rc-service "${WIFI_ONLINE##*/}" zap >/dev/null 2>&1 || true
		rm "$WIFI_ONLINE"
	fi
	if grep -qsxF "$SETTINGS_BEGIN" "$DOCKER_SETTINGS"; then
		sed -i "/^$SETTINGS_BEGIN\$/,/^$SETTINGS_END\$/d" "$DOCKER_SETTINGS"
		if [ ! -s "$DOCKER_SETTINGS" ]; then
			rm "$DOCKER_SETTINGS"
		fi
	fi
	for file in $(engine_drop_ins); do
		if [ -e "$file" ]; then
			rm -f "$file"
			rmdir "${file%/*}" 2>/dev/null || true
		fi
	done
	rm -f "$MODULES_FILE"
	if booted_with_systemd; then
		systemctl daemon-reload
	else
		rc-update -u >/dev/null 2>&1 || true
	fi
}

# Prints the file that refuses passwords over the wifi. It stays, because sshd, the wifi and the root rule stay.
password_rule() {
	if [ -e "$SSHD_FILE" ]; then
		printf 'password_rule=%s\n' "$SSHD_FILE"
	fi
}

# Prints the file that lets USER become root without a password. The file and our key stay, because the
# next `make up` may not know the password.
root_rule() {
	local file
	for file in "/etc/sudoers.d/zz-cloudlet-$1" "/etc/doas.d/zz-cloudlet-$1.conf"; do
		if [ -e "$file" ]; then
			printf 'root_rule=%s\n' "$file"
		fi
	done
	if grep -qsx "permit nopass $1" /etc/doas.conf; then
		echo "root_rule=/etc/doas.conf"
	fi
}

# With systemd, Docker also started its socket, which would start Docker again at the next request.
stop_docker() {
	service_do stop docker || die "Docker did not stop"
	if booted_with_systemd && grep -qsx 'docker_socket=no' "$CLOUDLET_DIR/found"; then
		systemctl stop docker.socket 2>/dev/null || true
	fi
	clear_all_links
}

main() {
	local phone="$1"
	local user="$2"
	local was_enabled="$3"
	local was_running="$4"
	local was_in_group="$5"
	local program
	shift 5
	if has_different_name "$phone"; then
		echo "the phone is now $(cat "$CLOUDLET_DIR/name"), so it stays as it is"
		return
	fi
	remove_charge_limit
	rm -f "$CHARGE_PROOF"
	for program in watchdog exchange-names drain-phones keep-reserves share-dns-port confine-tunnels run-jobs check-packages; do
		remove_program "$program"
	done
	remove_dns_rules
	rm -rf "$(reserve_folder)"
	remove_swarm_leftovers
	remove_registry
	if contains " $* " ' images '; then
		docker image prune -af >/dev/null
	fi
	if contains " $* " ' volumes '; then
		remove_volumes
	fi
	close_firewall
	remove_phones_only
	if [ "$was_enabled" = no ] && service_is_enabled docker; then
		service_disable docker
	fi
	if [ "$was_running" = no ]; then
		if service_do status docker; then
			stop_docker
		fi
	elif [ -e "$DOCKER_RESTART_DUE" ]; then
		docker_restart || die "Docker did not restart with its old settings"
	fi
	remove_settings
	if [ "$was_in_group" = no ] && user_in_group "$user" docker; then
		if have gpasswd; then
			gpasswd -d "$user" docker >/dev/null
		else
			delgroup "$user" docker >/dev/null
		fi
	fi
	restore_graphical_interface
	rm -rf "$CLOUDLET_DIR" /run/cloudlet-steps
	root_rule "$user"
	password_rule
}

main "$@"
