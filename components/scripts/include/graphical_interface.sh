# The phone's graphical interface: which services start one, and how those that cloudlet switched off come back.
# shellcheck shell=sh

# Those of postmarketOS's interfaces. OpenRC has no common name for them.
DISPLAY_MANAGERS='greetd gdm tinydm plasma-mobile plasmalogin sddm lightdm'
# The names of those that cloudlet has switched off, one on each line.
SWITCHED_OFF=$CLOUDLET_DIR/graphical-interface

enabled_display_managers() {
	local name
	for name in $DISPLAY_MANAGERS; do
		if service_is_enabled "$name"; then
			echo "$name"
		fi
	done
}

switched_off_display_managers() { cat "$SWITCHED_OFF" 2>/dev/null || true; }

restore_graphical_interface() {
	local name
	for name in $(switched_off_display_managers); do
		if service_enable "$name" && service_do start "$name"; then
			echo "switched the graphical interface ($name) on again"
		else
			echo "the graphical interface ($name) did not start; reboot the phone"
		fi
	done
	rm -f "$SWITCHED_OFF"
}
