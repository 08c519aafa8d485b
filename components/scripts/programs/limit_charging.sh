#!/bin/sh
# Made by cloudlet. `cloudlet:battery: {ceiling: 100}` in the lab's file removes it.
#
# limit-charging PERCENT: charges the battery up to there. A full battery ages fast, and may swell.
# Some kernels take the limit itself, others only an order to stop charging. This program first tests that such a
# switch stops and resumes, and then looks at the battery every few minutes.
# In doubt, and when it ends or hangs, the phone charges.
set +e
. include/charger.sh

# Charging resumes so many percent below the ceiling.
RESUME_BELOW=5
# Leaves a reserve above REBOOT_PERCENT.
LOWEST_CEILING=25
# A phone whose charger has not resumed reboots at this charge, which resets the charger. Otherwise it would turn off.
REBOOT_PERCENT=15
# The charge may still fall at the first looks after a power cut, so the reboot needs so many in a row with power.
REBOOT_LOOKS=4
# The wifi may be down although the phone has power. At this charge, a needless reboot costs little.
LAST_CHANCE_PERCENT=4
# A gauge may rise by a few percent without charging.
NOISE_PERCENT=5
# Below this voltage, a cell is nearly empty, whatever its gauge says. A figure below the second one is no voltage.
EMPTY_MICROVOLTS=3500000
LOWEST_MICROVOLTS=2000000
# On battery, a gauge that shows the same charge for so many minutes is stuck. That is the only sign if the voltage is
# missing, or stuck too.
STUCK_MINUTES=720
STUCK_MINUTES_WITHOUT_VOLTAGE=60
LONGEST_PAUSE_MINUTES=5
GUARD_SECONDS=$(((LONGEST_PAUSE_MINUTES + 1) * 60))
TEST_STOP_SECONDS=30
TEST_RESUME_SECONDS=120
# A battery is too weak if the phone dies in the test, or so many times in a row while the input is cut.
MAX_DEATHS=2
# Exists from a stop until the battery has gained charge again. A reboot removes it, so there is no second one.
OWED=/run/cloudlet-limit-charging.owed
# Changes at each pause.
HEARTBEAT=/run/cloudlet-limit-charging.heartbeat

# CHARGE_PROOF keeps these. The verdict is untested, proven, no-effect, no-resume or weak.
verdict=untested
deaths=0
risk=none
# The charge at this look and at the last one; empty if it is unknown.
charge=''
last_charge=''
same_minutes=0
# The voltage when those minutes began.
first_voltage=''
pause_minutes=1
# A charge that the gauge has shown wrongly. It counts as unknown until it changes.
wrong_charge=''
# The charge at which charging was stopped; empty while it is on.
stopped_at=''
# Whether this switch can be tested on a full battery.
tests_when_full=yes
powered_looks=0
pauses=0
guard_pid=''

# Unlike sleep, wait lets a trap run at once.
pause() {
	pauses=$((pauses + 1))
	echo "$pauses" 2>/dev/null >"$HEARTBEAT"
	sleep "$1" &
	wait $!
}

# Runs beside the program, and turns charging on if the program hangs, as in a gauge that does not answer.
guard() {
	local value parent
	# Not empty, because the file is empty while the program writes it.
	local last=none
	while :; do
		sleep "$GUARD_SECONDS"
		read -r _ _ _ parent _ </proc/self/stat
		if [ "$parent" != $$ ]; then
			allow_charging_after_kill
			return
		fi
		read_value "$HEARTBEAT"
		[ "$value" != "$last" ] || break
		last=$value
	done
	# The init system starts the program again, unless it is stuck in the kernel. Until then, `status` reports it.
	true >"$CHARGE_STATE"
	turn_switch "$resume_value"
	kill -9 $$
}

# read_number FILE: like read_battery
read_number() {
	read_battery "$1"
	case $value in
	'' | *[!0-9]*) return 1 ;;
	esac
}

read_charge() {
	local value
	last_charge=$charge
	charge=''
	if read_number capacity && [ "$value" -le 100 ] && [ "$value" != "$wrong_charge" ]; then
		charge=$value
		wrong_charge=''
	fi
}

# Sets $status. The charger knows it best, and many gauges say Unknown.
read_status() {
	local file
	for file in "${switch%/*}/status" /sys/class/power_supply/*/status; do
		read -r status 2>/dev/null <"$file" || continue
		case $status in
		Charging | Full | Discharging | 'Not charging') has_value "${file%/*}/scope" Device || return 0 ;;
		esac
	done
	status=Unknown
}

is_fed() {
	read_status
	[ "$status" = Charging ] || [ "$status" = Full ]
}

# is_fed_within SECONDS
is_fed_within() {
	local left="$1"
	while [ "$left" -gt 0 ]; do
		pause 5
		is_fed && return 0
		left=$((left - 5))
	done
	return 1
}

has_network() {
	local link
	for link in /sys/class/net/wl* /sys/class/net/e*; do
		if has_value "$link/operstate" up; then
			return 0
		fi
	done
	return 1
}

# A charger whose switch is its `status` looks unplugged while its input is cut. But a power cut stops the router, too.
may_have_power() {
	local supply
	if [ "${switch##*/}" = status ] && has_network; then
		return 0
	fi
	for supply in /sys/class/power_supply/*; do
		if ! has_value "$supply/type" Battery && has_value "$supply/online" 1; then
			return 0
		fi
	done
	return 1
}

# record RISK: saves the verdict, and what the phone may not survive: none, test, stop or reboot
record() {
	risk=$1
	echo "$verdict $deaths $risk $boot $kernel" 2>/dev/null >"$CHARGE_PROOF.new" &&
		sync "$CHARGE_PROOF.new" && mv "$CHARGE_PROOF.new" "$CHARGE_PROOF" && sync "$CLOUDLET_DIR"
}

# Judges the risk that the phone was taking when its last boot ended.
judge_last_boot() {
	case $risk in
	test) verdict=weak ;;
	stop)
		deaths=$((deaths + 1))
		[ "$deaths" -lt "$MAX_DEATHS" ] || verdict=weak
		;;
	# If the reboot has not helped, the power was off, and the switch is not to blame.
	reboot) ! is_fed_within "$TEST_RESUME_SECONDS" || verdict=no-resume ;;
	esac
}

recall() {
	local its_boot its_kernel
	[ -s "$CHARGE_PROOF" ] || return 0
	read -r verdict deaths risk its_boot its_kernel <"$CHARGE_PROOF"
	# Another kernel may have another driver. A switch that has done harm gets no second test.
	case $verdict in
	proven | no-effect) [ "$its_kernel" = "$kernel" ] || verdict=untested ;;
	esac
	if [ "$its_boot" != "$boot" ]; then
		judge_last_boot
	fi
	if [ "$risk" != none ]; then
		record none
	fi
}

# report STATE
report() {
	has_value "$CHARGE_STATE" "$$ $ceiling $1" || echo "$$ $ceiling $1" >"$CHARGE_STATE"
}

# Gives a verdict, unless the battery's status cannot show what the switch does.
test_switch() {
	local before stopped=no
	is_fed || return 0
	before=$status
	if [ "$before" = Full ] && { [ "$switch_kind" != input ] || [ "$tests_when_full" = no ]; }; then
		return 0
	fi
	# Without this record, a phone with a dead battery would die again at each boot.
	if ! record test; then
		state=unsaved
		return 0
	fi
	true >"$OWED"
	turn_switch "$stop_value"
	pause "$TEST_STOP_SECONDS"
	is_fed || stopped=yes
	turn_switch "$resume_value"
	if ! is_fed_within "$TEST_RESUME_SECONDS"; then
		# After a power cut, the test begins again.
		! may_have_power || verdict=no-resume
	elif [ "$stopped" = yes ]; then
		verdict=proven
	elif [ "$status" = Full ]; then
		tests_when_full=no
	else
		verdict=no-effect
	fi
	record none
}

# Like test_switch, it sets $state if it cannot save the record by which deaths are counted.
stop_charging() {
	if [ "$switch_kind" = input ] && ! record stop; then
		state=unsaved
		return 0
	fi
	stopped_at=$charge
	same_minutes=0
	powered_looks=0
	true >"$OWED"
	turn_switch "$stop_value"
}

resume_charging() {
	stopped_at=''
	turn_switch "$resume_value"
	record none
}

is_gauge_wrong() {
	local value
	local patience="$STUCK_MINUTES_WITHOUT_VOLTAGE"
	if read_number voltage_now && [ "$value" -ge "$LOWEST_MICROVOLTS" ]; then
		[ "$value" -ge "$EMPTY_MICROVOLTS" ] || return 0
		[ "$same_minutes" -gt "$pause_minutes" ] || first_voltage=$value
		[ "$value" = "$first_voltage" ] || patience=$STUCK_MINUTES
	fi
	[ "$switch_kind" = input ] && [ "$same_minutes" -ge "$patience" ]
}

look_while_stopped() {
	if [ "$charge" = "$last_charge" ]; then
		same_minutes=$((same_minutes + pause_minutes))
	else
		same_minutes=0
	fi
	if [ -z "$charge" ]; then
		resume_charging
	elif [ "$charge" -le $((ceiling - RESUME_BELOW)) ]; then
		deaths=0
		resume_charging
	elif [ "$charge" -ge $((stopped_at + NOISE_PERCENT)) ]; then
		verdict=no-effect
		resume_charging
	elif is_gauge_wrong; then
		wrong_charge=$charge
		charge=''
		resume_charging
	elif is_fed; then
		# Some drivers turn the input on when a cable is plugged in.
		turn_switch "$stop_value"
	fi
}

has_risen() { [ -n "$charge" ] && [ -n "$last_charge" ] && [ "$charge" -gt "$last_charge" ]; }

# Both readings must be low, because a gauge may report 0 once.
is_running_out() {
	[ -n "$charge" ] && [ -n "$last_charge" ] && [ "$charge" -lt "$last_charge" ] &&
		[ "$charge" -le "$REBOOT_PERCENT" ] && [ "$last_charge" -le $((REBOOT_PERCENT + NOISE_PERCENT)) ]
}

needs_reboot() {
	is_running_out || return
	if [ "${switch##*/}" = status ] && [ "$charge" -le "$LAST_CHANCE_PERCENT" ]; then
		return 0
	fi
	[ "$powered_looks" -ge "$REBOOT_LOOKS" ]
}

# Sets $state if the phone should charge again, and does not.
see_that_it_charges() {
	if may_have_power; then
		powered_looks=$((powered_looks + 1))
	else
		powered_looks=0
	fi
	if needs_reboot; then
		rm -f "$OWED"
		# Without signs of power, this may be a power cut, whose end would look like the reboot's success.
		if [ "$powered_looks" -ge "$REBOOT_LOOKS" ]; then
			record reboot
		else
			record none
		fi
		reboot
	elif ! is_fed; then
		state=not-charging
		turn_switch "$resume_value"
	elif [ "$status" = Full ] || has_risen; then
		rm -f "$OWED"
	fi
}

look_at_switch() {
	local state=''
	if [ -n "$stopped_at" ]; then
		look_while_stopped
	elif [ -e "$OWED" ]; then
		see_that_it_charges
	fi
	if [ -z "$stopped_at" ] && [ "${charge:-0}" -ge "$ceiling" ]; then
		[ "$verdict" != untested ] || test_switch
		[ "$verdict" != proven ] || stop_charging
	fi
	[ -n "$charge" ] || state=${state:-unknown-charge}
	report "${state:-$verdict}"
}

# Thresholds that the owner has set lower stay.
lower_thresholds() {
	local file value
	for file in /sys/class/power_supply/*/charge_control_end_threshold; do
		if read_value "$file" && [ "$value" -gt "$ceiling" ]; then
			case " $lowered " in
			*" $file "*) ;;
			*) echo "$file $value" >>"$OLD_THRESHOLDS" && lowered="$lowered $file" ;;
			esac
			echo "$ceiling" 2>/dev/null >"$file"
		fi
	done
}

# The kernel resumes by itself, so only the stop is in doubt. Here $stopped_at is the lowest charge so far.
look_at_threshold() {
	local value
	local state=proven
	lower_thresholds
	if [ -n "$charge" ] && [ "$charge" -lt "${stopped_at:-101}" ]; then
		stopped_at=$charge
	fi
	if [ "${charge:-0}" -ge $((ceiling + NOISE_PERCENT)) ] && [ "$charge" -ge $((stopped_at + NOISE_PERCENT)) ]; then
		state=no-effect
	elif ! read_value "$switch" || [ "$value" -ge 100 ]; then
		state=no-effect
	fi
	report "$state"
}

# The charge changes by about a percent a minute at most, so a look is due only when it may have reached a limit.
choose_pause() {
	if [ "$switch_kind" = threshold ]; then
		pause_minutes=$LONGEST_PAUSE_MINUTES
	elif [ -n "$stopped_at" ]; then
		pause_minutes=$((charge - ceiling + RESUME_BELOW))
	elif [ -e "$OWED" ]; then
		pause_minutes=1
	elif [ "${charge:-0}" -lt "$ceiling" ]; then
		pause_minutes=$((ceiling - ${charge:-0}))
	else
		pause_minutes=$LONGEST_PAUSE_MINUTES
	fi
	[ "$pause_minutes" -le "$LONGEST_PAUSE_MINUTES" ] || pause_minutes=$LONGEST_PAUSE_MINUTES
}

end() {
	[ -z "$guard_pid" ] || kill "$guard_pid" 2>/dev/null
	allow_charging
	if [ "$risk" = test ] || [ "$risk" = stop ]; then
		record none
	fi
	rm -f "$CHARGE_STATE" "$HEARTBEAT" "$OLD_THRESHOLDS"
	exit 0
}

main() {
	ceiling=$(($1 < LOWEST_CEILING ? LOWEST_CEILING : $1))
	lowered=''
	read_value /proc/sys/kernel/random/boot_id
	boot=${value:-unknown}
	read_value /proc/sys/kernel/osrelease
	kernel=$value
	trap end TERM INT HUP
	report untested
	# At boot, the charger's driver may load later.
	until find_switch; do
		pause 60
	done
	# Charging may still be off, if this program was killed or the phone crashed.
	allow_charging
	rm -f "$OLD_THRESHOLDS"
	recall
	report "$verdict"
	if [ "$switch_kind" != threshold ]; then
		guard &
		guard_pid=$!
	fi
	while :; do
		read_charge
		if [ "$switch_kind" = threshold ]; then
			look_at_threshold
		else
			look_at_switch
		fi
		choose_pause
		pause $((pause_minutes * 60))
	done
}

main "$@"
