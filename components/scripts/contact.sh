# contact.sh PHONE USER EPOCH, as root; PUBLIC_KEY comes in a line before this text.
# First contact: installs our key for USER, keeps the phone reachable, and sets the clock.
# Prints the phone's settings before cloudlet changed them, as name=value lines, for restore.sh. The phone
# keeps them, and its name in the lab. So a lab that lost its state, or that renamed the phone, does not
# take cloudlet's settings for the owner's, and does not undo them.
# shellcheck shell=sh
. include/sshd.sh

docker_socket_listens() { booted_with_systemd && service_do status docker.socket; }

# survey USER
survey() {
	printf 'docker_enabled=%s\n' "$(yes_or_no service_is_enabled docker)"
	printf 'docker_running=%s\n' "$(yes_or_no service_do status docker)"
	printf 'docker_socket=%s\n' "$(yes_or_no docker_socket_listens)"
	printf 'daemon_json=%s\n' "$(base64 2>/dev/null </etc/docker/daemon.json | tr -d '\n')"
	printf 'in_docker_group=%s\n' "$(yes_or_no user_in_group "$1" docker)"
}

install_key() {
	local home keys group
	home=$(getent passwd "$1" 2>/dev/null | cut -d: -f6)
	if [ -z "$home" ]; then
		home=$(awk -F: -v user="$1" '$1 == user { print $6 }' /etc/passwd)
	fi
	[ -d "$home" ] || die "the user $1 has no home directory; make one, because sshd reads the key there"
	keys=$home/.ssh/authorized_keys
	# admission.sh adds the admin's name to the line.
	if sed 's/ cloudlet:[^ ]*$/ cloudlet/' "$keys" 2>/dev/null | grep -qxF "$PUBLIC_KEY"; then
		return 0
	fi
	group=$(id -gn "$1")
	if [ ! -d "$home/.ssh" ]; then
		(umask 077 && mkdir "$home/.ssh")
		chown "$1:$group" "$home/.ssh"
	fi
	if [ -s "$keys" ] && [ -n "$(tail -c 1 "$keys")" ]; then
		echo >>"$keys"
	fi
	printf '%s\n' "$PUBLIC_KEY" >>"$keys"
	chmod 600 "$keys"
	chown "$1:$group" "$keys"
}

# On a downloaded image, somebody may have started sshd only for now. It stays enabled, as our key stays.
enable_sshd() {
	local name
	for name in $SSHD_SERVICES; do
		if service_is_enabled "$name" || service_is_enabled "$name.socket"; then
			return 0
		fi
	done
	for name in $SSHD_SERVICES; do
		if service_do status "$name"; then
			service_enable "$name"
			return
		fi
	done
}

keep_record() {
	mkdir -p "$CLOUDLET_DIR"
	if [ ! -s "$CLOUDLET_DIR/found" ]; then
		survey "$2" >"$CLOUDLET_DIR/found.new"
		mv "$CLOUDLET_DIR/found.new" "$CLOUDLET_DIR/found"
	fi
	printf '%s\n' "$1" >"$CLOUDLET_DIR/name"
}

main() {
	keep_record "$1" "$2"
	cat "$CLOUDLET_DIR/found"
	install_key "$2"
	enable_sshd
	# A graphical interface suspends the phone soon after this login, and `up` may come much later.
	disable_sleep >/dev/null
	set_clock "$3"
}

main "$@"
