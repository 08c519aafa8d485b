# The phone's SSH server: cloudlet's settings for it, and how it reads them again.
# shellcheck shell=sh

# Alpine and Debian have different names for the service.
SSHD_SERVICES='sshd ssh'
# sshd takes the first value that it reads, and postmarketOS's own file begins with 50.
# shellcheck disable=SC2034 # for the scripts that include this file
SSHD_FILE=/etc/ssh/sshd_config.d/10-cloudlet.conf

# Open connections stay. For a moment, sshd accepts no new one.
sshd_reload() {
	local name
	for name in $SSHD_SERVICES; do
		if service_do status "$name"; then
			if booted_with_systemd; then
				service_do reload-or-restart "$name"
			else
				service_do reload "$name"
			fi
			return
		fi
	done
	# A socket starts a new sshd for each connection.
	booted_with_systemd || return 1
	service_do status sshd.socket || service_do status ssh.socket
}
