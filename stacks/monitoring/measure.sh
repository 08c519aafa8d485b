# Starts node exporter, and measures beside it, once a minute, what node exporter cannot see:
# the battery, the wifi's signal, the clock, heat, the wear of the flash, copies of volumes, jobs, updates, and what this
# phone reaches.
# Node exporter reads the results from a file in memory.
# shellcheck shell=sh
set -u
folder=/dev/shm
copies=/host/var/lib/cloudlet/copies

# prometheus QUERY: the answer as JSON
prometheus() { wget -q -T 10 -O - --post-data "query=$1" http://prometheus:9090/api/v1/query; }

# supply_number FILE METRIC DIVISOR
supply_number() {
	awk -v metric="node_power_supply_$2{$label}" -v divisor="$3" \
		'/^-?[0-9]+$/ { print metric, $1 / divisor }' "$supply/$1"
}

# Node exporter's own collector drops all values if it cannot read one, such as a Nexus 5's temperature.
# These metrics have the same names as its own.
power_supplies() {
	for supply in /host/sys/class/power_supply/*; do
		kind=$(cat "$supply/type") || continue
		label="power_supply=\"${supply##*/}\""
		supply_number capacity capacity 1
		supply_number temp temp_celsius 10
		supply_number voltage_now voltage_volt 1000000
		supply_number current_now current_ampere 1000000
		supply_number online online 1
		printf 'node_power_supply_info{%s,type="%s",status="%s",health="%s"} 1\n' \
			"$label" "$kind" "$(cat "$supply/status")" "$(cat "$supply/health")"
	done
}

wifi_signal() {
	chroot /host nmcli -t -f IN-USE,SIGNAL device wifi list --rescan no 2>/dev/null |
		sed -n 's/^\*:/cloudlet_wifi_signal_percent /p'
}

# Compared with the phone that runs Prometheus. With a plain `date`, BusyBox may take its own.
clock_ahead() {
	theirs=$(prometheus 'time()' | sed -n 's/.*"result":\[\([0-9]*\).*/\1/p')
	own=$(chroot /host /bin/date +%s) && [ -n "$theirs" ] || return
	echo "cloudlet_clock_ahead_seconds $((own - theirs))"
}

# A phone has dozens of sensors, in thousandths of a degree. Some cannot be read, and some report no
# temperature but a limit or a current. So only those of the processor count.
processor_heat() {
	for zone in /host/sys/class/thermal/thermal_zone*; do
		read -r kind <"$zone/type" || continue
		case $kind in *cpu* | *CPU* | soc[-_]thermal | x86_pkg_temp) cat "$zone/temp" ;; esac
	done | sort -n | tail -n 1 | awk '{ print "cloudlet_processor_celsius", int($1 / 1000) }'
}

# The kernel reports the used part of the flash's life in tenths, such as 0x03 for up to 30 percent.
# eMMC has the first file, UFS the others.
flash_worn() {
	cat /host/sys/block/*/device/life_time \
		/host/sys/block/*/device/../../../health_descriptor/life_time_estimation_? 2>/dev/null |
		tr ' ' '\n' | sort | tail -n 1 | while read -r tenths; do
		[ $((tenths)) -eq 0 ] || echo "cloudlet_flash_worn_percent $((tenths * 10))"
	done
}

# Docker knows the addresses of all tasks of a service. A phone that misses some of node exporter's
# tasks does not find services on those phones. Sets $phones.
phones_found() {
	phones=$(nslookup tasks.node-exporter 127.0.0.11 2>/dev/null |
		awk '/^Name/ { found = 1 } found && /^Address/ { n++ } END { print n + 0 }')
	echo "cloudlet_phones_found $phones"
}

# copy_failure NAME. The phone's own reason may quote restic or a backup command, and so a password or a file's name.
# An alert leaves the lab, so it gets only the words below, and the names of phones.
copy_failure() {
	awk -v name="$1" '
		function at_place(text) {
			if (text ~ /^it does not answer, or refuses/) return "does not answer, or refuses the SSH key"
			if (text ~ /^it does not answer|^the connection broke/) return silent
			if (text ~ /^its disk is full/) return "has a full disk"
			if (text ~ /^it cannot write/) return "has a read-only, damaged or full disk"
			if (text ~ /^its host key has changed/) return "has a new host key"
			if (text ~ /^it refuses|^it does not let/) return "refuses access"
			if (text ~ /^its bucket does not exist/) return "lacks the bucket"
			if (text ~ /^its copies are locked/) return "has locked backups"
			if (text ~ /^the password is wrong/) return "has backups with a different password"
			if (text ~ /^a copy there is damaged|damaged config or key/) return "has a damaged backup"
		}
		function on_phone(text) {
			if (text ~ /the command that copies/) return "its backup command has failed"
			if (text ~ /^the disk of .* is full/) return "its own phone has a full disk"
			if (text ~ /^restic took too long/) return "restic took too long, or was killed"
			if (text ~ /^Docker /) return "Docker has failed"
			if (text ~ /took too long, so|was not paused|pause has failed/) return "its services could not be paused long enough"
			if (text ~ /^an update of /) return "an update began meanwhile"
			if (text ~ /^there is no second phone/) return "it has no destination"
		}
		function add(words) { if (words != "" && !seen[words]++ && count++ < 2) reason = reason (count > 1 ? "; " : "") words }
		BEGIN { silent = "does not answer" }
		FILENAME == ARGV[1] { is_phone[$1] = $2 ~ /^sftp:\/\/cloudlet-copies@/; next }
		/^places=./ { has_copy = 1 }
		sub(/^failed=/, "") { parts = split($0, part, "; ") }
		END {
			for (i = 1; i <= parts; i++) {
				text = part[i]
				place = substr(text, 1, index(text, ": ") - 1)
				is_place = place in is_phone
				if (is_place) text = substr(text, length(place) + 3)
				words = is_place ? at_place(text) : ""
				# That phone has an alert of its own.
				if (words == silent && is_phone[place] && has_copy) continue
				if (words != "") words = (is_phone[place] ? place : "the backup server") " " words
				else words = on_phone(text)
				add(words == "" && (is_place || i == 1) ? "an error that only `make status` shows" : words)
			}
			if (count) print "cloudlet_copy_failed{volume=\"" name "\",reason=\"" reason "\"} 1"
		}' "$copies/places" "$copies/status/$1"
}

copy_ages() {
	[ -s "$copies/in_use" ] || return 0
	now=$(date +%s)
	every=$(sed -n "s/^EVERY=[^0-9]*\([0-9]*\).*/\1/p" "$copies/settings")
	# On a 32-bit phone, BusyBox's stat prints a time after January 2038 as a negative number.
	setup=$(($(stat -c %Y "$copies/settings") & 0xffffffff))
	while read -r _ name; do
		# A lone phone without room relies on backup files, so its alert would never end.
		! grep -qs 'no room on its own disk' "$copies/status/$name" || continue
		made=$(sed -n 's/^made=//p' "$copies/status/$name" 2>/dev/null)
		# Where no copy was made yet, the time counts from the setup.
		echo "cloudlet_copy_age_periods{volume=\"$name\"}" \
			$(((now - ${made:-$setup}) / every))
		copy_failure "$name"
	done <"$copies/in_use"
}

# From what failover.sh reports. A standby's age counts in the time after which the home gives it up.
standbys() {
	for report in /host/run/cloudlet-failover/*/report; do
		awk -F '[= ]' '{ fact[$1] = $2 } $1 == "record" { standby = $4 } END {
			label = "{stack=\"" fact["stack"] "\"}"
			if (fact["role"] != "none" && "used" in fact) print "cloudlet_store_used_percent" label, fact["used"]
			if (fact["role"] != "home") exit
			print "cloudlet_standby_lateness" label, standby == "-" ? 1 : fact["lag"] / fact["late"]
			print "cloudlet_failover_age_seconds" label, fact["took_over"]
		}' "$report"
	done
}

# From what run_jobs.sh reports on each manager, once a minute.
scheduled_jobs() {
	[ -e /host/var/lib/cloudlet/run-jobs ] || return 0
	awk -v now="$(date +%s)" '
		NR == 1 { is_recent = now - $1 < 180 && $1 - now < 180 }
		NR > 1 && is_recent {
			print "cloudlet_job_failed{service=\"" $1 "\"}", $2 == "yes"
			print "cloudlet_job_late{service=\"" $1 "\"}", $3 == "yes"
		}
		END { print "cloudlet_scheduler_reports", is_recent + 0 }' /host/run/cloudlet-jobs ||
		echo "cloudlet_scheduler_reports 0"
}

# Only managers of a lab with names have one of these files. With cloudlet:acme, a certificate may last only days.
certificate_days() {
	read -r expires life </host/var/lib/cloudlet/acme/validity &&
		echo "cloudlet_certificate_percent_left $(((expires - $(date +%s)) * 100 / life))"
	read -r expires </host/var/lib/cloudlet/names/expires || return 0
	echo "cloudlet_certificate_days_left $(((expires - $(date +%s)) / 86400))"
}

# From what the phone's daily check has recorded.
updates() {
	cat /host/var/lib/cloudlet/packages/state /host/var/lib/cloudlet/packages/release 2>/dev/null |
		awk -F = -v now="$(date +%s)" -v today="$(date -u +%F)" '
		function days(since) { return since == "" ? 0 : int((now - since) / 86400) }
		$1 == "packages_oldest" { print "cloudlet_updates_pending_days", days($2) }
		$1 == "packages_known" { print "cloudlet_updates_unchecked_days", days($2) }
		$1 == "release_name" { name = $2; gsub(/["\\]/, "", name) }
		$1 == "release_ends" && $2 != "" && $2 "" < today "" { print "cloudlet_release_ended{release=\"" name "\"} 1" }'
}

# Prints a line for each page: the phone that has it, its address, the service, the port and the title.
pages() {
	prometheus 'up{job="tasks",state="running",address!=""}' | sed 's/{"metric":/\n/g' | awk '
		function value(name) {
			return match($0, "\"" name "\":\"[^\"]*") ? substr($0, RSTART + length(name) + 4, RLENGTH - length(name) - 4) : ""
		}
		{
			rest = $0
			while (match(rest, /"page_[0-9]+[^"]*":"[^"]*/)) {
				split(substr(rest, RSTART, RLENGTH), part, "\"")
				rest = substr(rest, RSTART + RLENGTH)
				port = part[2]
				sub(/^page_/, "", port)
				sub(/[^0-9].*/, "", port)
				# Node exporter refuses the whole file for one wrong escape.
				gsub(/\\/, "", part[4])
				print value("phone"), value("address"), value("service"), port, part[4]
			}
		}' | sort -u
}

# http_status SECONDS URL [OPTION...]: prints that of the first answer, or nothing
http_status() { wget -S -O /dev/null -T "$@" 2>&1 | awk '$1 ~ /^HTTP\// && $2 ~ /^[0-9]+$/ { print $2; exit }'; }

# report_page TITLE PHONE SERVICE STATUS
report_page() {
	echo "cloudlet_page_answers{page=\"$1\",on=\"$2\"} $((${4:-0} > 0))"
	[ -z "$4" ] || echo "cloudlet_page_status{page=\"$1\",on=\"$2\",service=\"$3\"} $4"
}

# After phones_found.
pages_answer() {
	own=$(cat /host/var/lib/cloudlet/name 2>/dev/null)
	pages | while read -r phone address service port title; do
		status=$(http_status 5 "http://$address:$port/")
		# A different phone can tell better whether the network reaches the page.
		if [ "$phone" = "$own" ] && [ "$phones" != 1 ]; then
			report_page "$title" "$phone" "$service" "$status" | sed 1d
		else
			report_page "$title" "$phone" "$service" "$status"
		fi
	done
}

# On a manager, the proxy has a secret name for each hostname, which tells the service's status without its login.
hostnames_answer() {
	names=/host/var/lib/cloudlet/names
	[ -e "$names/Caddyfile" ] || return 0
	own=$(cat /host/var/lib/cloudlet/name 2>/dev/null)
	gateway=$(ip route | awk '$1 == "default" { print $3; exit }')
	sed -n 's/^# Probe: //p' "$names/Caddyfile" | while read -r probe host service; do
		[ ! -e "$names/stopped/$service" ] || continue
		report_page "$host" "$own" "$service" "$(http_status 20 "http://$gateway/" --header "Host: $probe")"
	done
}

measure() {
	power_supplies
	wifi_signal
	clock_ahead
	processor_heat
	flash_worn
	phones_found
	copy_ages
	standbys
	scheduled_jobs
	certificate_days
	updates
	pages_answer
	hostnames_answer
}

keep_measuring() {
	while :; do
		measure >"$folder/phone.new" 2>/dev/null
		mv "$folder/phone.new" "$folder/phone.prom"
		sleep 60
	done
}

keep_measuring &
exec node_exporter --collector.textfile --collector.textfile.directory="$folder" "$@"
