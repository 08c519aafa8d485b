# graphical_interface.sh serve|state|remove PHONE, as root.
# serve: switches the graphical interface off, now and at each boot.
# state: prints what of it is on.
# remove: switches on what `serve` has switched off.
# shellcheck shell=sh
. include/graphical_interface.sh

serve() {
	local name
	for name in $(enabled_display_managers); do
		# First the record, so that no interruption can lose the way back.
		if ! grep -qsxF "$name" "$SWITCHED_OFF"; then
			echo "$name" >>"$SWITCHED_OFF"
		fi
		service_disable "$name"
	done
	for name in $(switched_off_display_managers); do
		if service_do status "$name"; then
			service_do stop "$name" || die "the graphical interface ($name) did not stop; reboot the phone"
			# A session may outlive its display manager. Logins by SSH have no seat.
			loginctl terminate-seat seat0 2>/dev/null || true
			echo "switched the graphical interface ($name) off"
		fi
	done
}

state() {
	local name
	for name in $DISPLAY_MANAGERS; do
		if service_is_enabled "$name"; then
			echo "the graphical interface ($name) starts at boot"
		elif grep -qsxF "$name" "$SWITCHED_OFF" && service_do status "$name"; then
			echo "the graphical interface ($name) runs"
		fi
	done
}

# remove PHONE
remove() {
	if ! has_different_name "$1"; then
		restore_graphical_interface
	fi
}

main() { "$@"; }

main "$@"
