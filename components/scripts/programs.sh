# programs.sh EXCHANGE_NAMES CEILING [BELOW ABOVE], as root; the programs' texts are in variables in front of this text.
# Keeps small programs of cloudlet running on the phone, now and after each boot, or removes them:
# exchange-names if the first argument is on, limit-charging if CEILING is below 100 percent, drain-phones if
# there are limits for it.
# shellcheck shell=sh

# with_openrc NAME DESCRIPTION ARGUMENT
with_openrc() {
	cat <<END
#!/sbin/openrc-run
# Made by cloudlet; the program itself says what it is for.
description="$2"
supervisor=supervise-daemon
command=/bin/sh
command_args="$HELD/$1 $3"
respawn_delay=10
respawn_max=0

depend() {
	after docker
}
END
}

# with_systemd NAME DESCRIPTION ARGUMENT
with_systemd() {
	cat <<END
# Made by cloudlet; the program itself says what it is for.
[Unit]
Description=$2
After=docker.service
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/sh $HELD/$1 $3
Restart=always
RestartSec=10

[Install]
WantedBy=multi-user.target
END
}

# install NAME TEXT DESCRIPTION [ARGUMENT]: writes the program and its service, for start
install() {
	service=cloudlet-$1
	if put_file "$HELD/$1" 755 "$2"; then changed="$changed $service "; fi
	if booted_with_systemd; then
		if put_file "$UNITS/$service.service" 644 "$(with_systemd "$1" "$3" "${4-}")"; then changed="$changed $service "; fi
	elif put_file "$SERVICES/$service" 755 "$(with_openrc "$1" "$3" "${4-}")"; then
		changed="$changed $service "
	fi
	programs="$programs $1"
}

# After all files are written, because each init system then reads all services anew.
start() {
	if [ -n "$changed" ] && booted_with_systemd; then systemctl daemon-reload; fi
	for program in $programs; do
		service=cloudlet-$program
		service_is_enabled "$service" || service_enable "$service"
		case $changed in
		*" $service "*) ;;
		*) if service_do status "$service"; then continue; fi ;;
		esac
		service_do restart "$service" || die "$service did not start; the program is $HELD/$program on the phone"
		echo "started $service"
	done
}

main() {
	changed='' programs=''
	if [ "$1" = on ]; then
		install exchange-names "$EXCHANGE_NAMES" "Exchanges the names of services with phones that are back on the wifi"
	else
		remove_program exchange-names
	fi
	if [ "$2" -lt 100 ]; then
		install limit-charging "$LIMIT_CHARGING" "Stops charging the battery at $2 percent" "$2${UNTRIED_SWITCHES:+ untried}"
	else
		remove_program limit-charging
	fi
	if [ $# -gt 2 ]; then
		install drain-phones "$DRAIN_PHONES" "Moves services away from phones that are hot or nearly empty" "$3 $4"
	else
		remove_program drain-phones
	fi
	start
	[ "$2" -lt 100 ] || return 0
	if grep -qsx Battery /sys/class/power_supply/*/type && ! can_stop_charging; then
		if has_untried_switch; then echo "has an untried switch"; else echo "$CHARGES_IN_FULL"; fi
	fi
}

main "$@"
