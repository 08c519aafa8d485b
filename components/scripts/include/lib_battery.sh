# For lib.sh: finds the switches that stop a battery's charging.
# shellcheck shell=sh

# Whether the battery or its charger has one of the kernel's usual switches for limit_charging.sh.
can_stop_charging() {
	local switch
	for switch in /sys/class/power_supply/*/charge_control_end_threshold; do
		if [ -e "$switch" ]; then
			return 0
		fi
	done
	grep -qs inhibit-charge /sys/class/power_supply/*/charge_behaviour
}

# Whether the charger has a switch that limit_charging.sh uses only on request.
has_untried_switch() {
	local switch
	for switch in bq24190-charger/charge_type pmi8998-charger/status pm660-charger/status; do
		if [ -e "/sys/class/power_supply/$switch" ]; then
			return 0
		fi
	done
	return 1
}
