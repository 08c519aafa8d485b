#!/bin/sh
# images.sh STORAGE: writes images of BusyBox, Caddy, nginx and PostgreSQL into a registry's storage. It creates them
# from the programs of the system in which it runs.
set -eu
storage=$1
work=$(mktemp -d)

# publish NAME TAG
publish() { sh "${0%/*}/publish.sh" "$storage" "$work/image" "$1" "$2" "$(dpkg --print-architecture)"; }

# begin [PROGRAM...]: starts a new image in $work/image, with BusyBox and these programs with their libraries
begin() {
	rm -rf "$work/image"
	mkdir -p "$work/image/bin" "$work/image/etc" "$work/image/tmp"
	chmod 1777 "$work/image/tmp"
	cp "$(command -v busybox)" "$work/image/bin/busybox"
	for name in $(busybox --list); do
		[ -e "$work/image/bin/$name" ] || ln -s busybox "$work/image/bin/$name"
	done
	grep -E '^(root|nobody|postgres):' /etc/passwd | sed 's/bash$/sh/' >"$work/image/etc/passwd"
	grep -E '^(root|nogroup|postgres):' /etc/group >"$work/image/etc/group"
	for program in "$@"; do
		{ echo "$program" && ldd "$program"; } | grep -o '/[^ ]*' | xargs cp -L --parents -t "$work/image"
		ln -s "$program" "$work/image/bin/"
	done
}

begin
publish busybox 1

begin /usr/bin/caddy
# The tag that components/config/names.py has.
publish caddy 2.11-alpine

begin /usr/sbin/nginx
mkdir -p "$work/image/var/lib/nginx" "$work/image/var/log/nginx" "$work/image/run"
publish nginx 1

# With an empty database in /data, because an emulated phone needs minutes to create one.
begin /usr/lib/postgresql/17/bin/postgres /usr/lib/postgresql/17/bin/psql
install -d -o postgres /tmp/data
TZ=GMT runuser -u postgres -- /usr/lib/postgresql/17/bin/initdb --no-sync --locale=C --auth=trust --wal-segsize=1 \
	--set 'listen_addresses=*' --set unix_socket_directories=/tmp /tmp/data >/dev/null
echo 'host all all all trust' >>/tmp/data/pg_hba.conf
mv /tmp/data "$work/image/data"
cp -R --parents /usr/share/postgresql/17/timezonesets "$work/image"
mkdir -p "$work/image/usr/lib/postgresql/17/lib" "$work/image/usr/share/zoneinfo"
publish postgres 17
rm -rf "$work"
