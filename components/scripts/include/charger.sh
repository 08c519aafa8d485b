# Finds the switch that stops a battery's charging, and turns charging on again. It starts no process.
# shellcheck shell=sh
. include/power_supply.sh

# While limit_charging.sh runs: its process id, its ceiling, and a state of components/phones/battery.py.
CHARGE_STATE=/run/cloudlet-limit-charging.state
# What limit_charging.sh has learned about the switch.
# shellcheck disable=SC2034 # limit_charging.sh and restore.sh read it
CHARGE_PROOF=$CLOUDLET_DIR/limit-charging.proof
# A line with the file and the earlier value of each threshold that limit_charging.sh has lowered.
OLD_THRESHOLDS=$CLOUDLET_DIR/limit-charging.thresholds

# Sets $switch, the values $stop_value and $resume_value, and $switch_kind, or fails. The kinds:
#   threshold  the kernel takes the limit itself
#   inhibit    stops charging, and the charger still powers the phone
#   input      cuts the USB input, so the phone runs on its battery
# shellcheck disable=SC2034 # limit_charging.sh reads them
find_switch() {
	local value file
	for file in charge_control_end_threshold charge_behaviour charge_type status online; do
		for switch in /sys/class/power_supply/*/"$file"; do
			case $switch in
			*/charge_control_end_threshold) switch_kind=threshold ;;
			*/charge_behaviour)
				if ! read_value "$switch" || ! contains "$value" inhibit-charge; then
					continue
				fi
				switch_kind=inhibit stop_value=inhibit-charge resume_value=auto
				;;
			# Never write this charger's `online`, which disconnects the battery.
			*/bq24190-charger/charge_type) switch_kind=inhibit stop_value=N/A resume_value=Fast ;;
			# These files do not read back what was written.
			*/pmi8998-charger/status | */pm660-charger/status | */pm8150b-charger/status | */pm7250b-charger/status | \
				*/qcom-smbchg-usb/online)
				switch_kind=input stop_value=0 resume_value=1
				;;
			*) continue ;;
			esac
			if [ -e "$switch" ]; then
				return 0
			fi
		done
	done
	return 1
}

can_limit_charging() {
	local value
	read_battery type && find_switch
}

# turn_switch VALUE
turn_switch() { echo "$1" 2>/dev/null >"$switch" || true; }

# Undoes whatever limit_charging.sh may have set.
allow_charging() {
	local file threshold
	if [ -r "$OLD_THRESHOLDS" ]; then
		while read -r file threshold; do
			echo "$threshold" 2>/dev/null >"$file" || true
		done <"$OLD_THRESHOLDS"
	fi
	if find_switch && [ "$switch_kind" != threshold ]; then
		turn_switch "$resume_value"
	fi
}

# Prints the ceiling and the state of limit_charging.sh, or fails if it does not run.
charge_state() {
	local pid state
	read -r pid state 2>/dev/null <"$CHARGE_STATE" && [ -d "/proc/$pid" ] && echo "$state"
}

# The init system restarts a limit_charging.sh that was killed, unless the supervisor was killed with it.
allow_charging_after_kill() {
	if [ -s "$CHARGE_STATE" ] && ! charge_state >/dev/null; then
		allow_charging
		true >"$CHARGE_STATE"
	fi
}

# It needs include/services.sh. A program that was killed has not turned charging on.
# CHARGE_PROOF stays, because a switch that has done harm must get no second test.
remove_charge_limit() {
	if [ -e "$CLOUDLET_DIR/limit-charging" ]; then
		remove_service limit-charging
		allow_charging
	fi
	remove_program limit-charging
	rm -f "$OLD_THRESHOLDS"
}
