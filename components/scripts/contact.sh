# contact.sh PHONE USER EPOCH, as root; PUBLIC_KEY comes in a line before this text.
# First contact: installs our key for USER and sets the clock.
# Prints the phone's settings before cloudlet changed them, as name=value lines, for restore.sh. The phone
# keeps them, and its name in the lab. So a lab that lost its state, or that renamed the phone, does not
# take cloudlet's settings for the owner's, and does not undo them.
# shellcheck shell=sh

survey() {
	printf 'docker_enabled=%s\n' "$(service_is_enabled docker && echo yes || echo no)"
	printf 'docker_running=%s\n' "$(service_do status docker && echo yes || echo no)"
	printf 'docker_socket=%s\n' "$(booted_with_systemd && service_do status docker.socket && echo yes || echo no)"
	printf 'daemon_json=%s\n' "$(base64 2>/dev/null </etc/docker/daemon.json | tr -d '\n')"
	printf 'in_docker_group=%s\n' "$(user_in_group "$1" docker && echo yes || echo no)"
}

install_key() {
	home=$(getent passwd "$1" 2>/dev/null | cut -d: -f6)
	[ -n "$home" ] || home=$(awk -F: -v user="$1" '$1 == user { print $6 }' /etc/passwd)
	[ -d "$home" ] || die "the user $1 has no home directory; make one, because sshd reads the key there"
	keys=$home/.ssh/authorized_keys
	# admission.sh adds the admin's name to the line.
	sed 's/ cloudlet:[^ ]*$/ cloudlet/' "$keys" 2>/dev/null | grep -qxF "$PUBLIC_KEY" && return
	group=$(id -gn "$1")
	if [ ! -d "$home/.ssh" ]; then
		(umask 077 && mkdir "$home/.ssh")
		chown "$1:$group" "$home/.ssh"
	fi
	if [ -s "$keys" ] && [ -n "$(tail -c 1 "$keys")" ]; then echo >>"$keys"; fi
	printf '%s\n' "$PUBLIC_KEY" >>"$keys"
	chmod 600 "$keys"
	chown "$1:$group" "$keys"
}

keep_record() {
	mkdir -p "$HELD"
	if [ ! -s "$HELD/found" ]; then
		survey "$2" >"$HELD/found.new"
		mv "$HELD/found.new" "$HELD/found"
	fi
	printf '%s\n' "$1" >"$HELD/name"
}

main() {
	keep_record "$1" "$2"
	cat "$HELD/found"
	install_key "$2"
	set_clock "$3"
}

main "$@"
