# Installs what stays on a phone as the service cloudlet-NAME, with OpenRC or systemd.
# shellcheck shell=sh

SERVICES=/etc/init.d
UNITS=/etc/systemd/system
# Not empty while systemd has not read a changed unit.
reload_due=''

# put_service NAME DESCRIPTION COMMAND [before-docker]: fails if the service is written like this already
put_service() {
	local in_systemd='After=docker.service'
	local in_openrc='after docker'
	if [ "${4-}" = before-docker ]; then
		in_systemd='After=nftables.service
Before=docker.service'
		in_openrc='after firewall; before docker'
	fi
	if booted_with_systemd; then
		put_file "$UNITS/cloudlet-$1.service" 644 "# Made by cloudlet.
[Unit]
Description=$2
$in_systemd
StartLimitIntervalSec=0
[Service]
ExecStart=$3
Restart=always
RestartSec=10
[Install]
WantedBy=multi-user.target" || return
		reload_due=yes
	else
		put_file "$SERVICES/cloudlet-$1" 755 "#!/sbin/openrc-run
description=\"$2 (made by cloudlet)\"
supervisor=supervise-daemon
command=${3%% *}
command_args=\"${3#* }\"
respawn_delay=10
respawn_max=0
depend() { $in_openrc; }"
	fi
}

# start_service NAME [restart]: it then runs, now and after each boot
start_service() {
	if [ -n "$reload_due" ]; then
		systemctl daemon-reload
	fi
	reload_due=''
	if ! service_is_enabled "cloudlet-$1"; then
		service_enable "cloudlet-$1"
	fi
	if [ -z "${2-}" ] && service_do status "cloudlet-$1"; then
		return
	fi
	service_do restart "cloudlet-$1" || die "the service cloudlet-$1 did not start"
	echo "started cloudlet-$1"
}

remove_service() {
	if [ ! -e "$SERVICES/cloudlet-$1" ] && [ ! -e "$UNITS/cloudlet-$1.service" ]; then
		return 0
	fi
	service_do stop "cloudlet-$1" || true
	if service_is_enabled "cloudlet-$1"; then
		service_disable "cloudlet-$1"
	fi
	rm -f "$SERVICES/cloudlet-$1" "$UNITS/cloudlet-$1.service"
	if booted_with_systemd; then
		systemctl daemon-reload
	fi
}

# remove_program NAME: one that programs.sh has installed
remove_program() {
	remove_service "$1"
	rm -rf "${CLOUDLET_DIR:?}/$1" "/run/cloudlet-$1".*
}
