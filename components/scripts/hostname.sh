# hostname.sh PHONE, as root: makes PHONE the hostname, now and after each boot. Phones that were flashed
# with one image have the same hostname, and the router and Docker would list them all under it.
# shellcheck shell=sh

main() {
	# sudo looks the hostname up, and would wait for the name server.
	if ! tr -s ' \t' '\n' </etc/hosts | grep -qxF "$1"; then
		if [ -n "$(tail -c 1 /etc/hosts)" ]; then
			echo >>/etc/hosts
		fi
		printf '127.0.1.1\t%s\n' "$1" >>/etc/hosts
	fi
	if [ "$(cat /etc/hostname 2>/dev/null)" != "$1" ]; then
		printf '%s\n' "$1" >/etc/hostname
	fi
	hostname "$1"
}

main "$@"
