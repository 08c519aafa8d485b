# idle.sh SECONDS, as root: what the phone's programs use in this time. It asks the processes, because /proc/stat and
# /proc/diskstats of a simulated phone are those of the whole computer. When a process ends, Linux adds its numbers to
# those of its parent, so the sums never lose anything.
# shellcheck shell=sh

# What the file system writes for itself does not count.
written() {
	cat /proc/[0-9]*/io 2>/dev/null |
		awk '$1 == "write_bytes:" { sum += $2 } $1 == "cancelled_write_bytes:" { sum -= $2 } END { printf "written %.0f\n", sum }'
}

# cloudlet's programs are those in its folders, with all that they have started.
ticks() {
	local own
	own=$(grep -ls '/var/lib/[c]loudlet' /proc/[0-9]*/cmdline | tr '\n' ' ')
	cat /proc/[0-9]*/stat 2>/dev/null | sed 's/(.*)/name/' | awk -v own="$own" '
		{ parent[$1] = $4; used[$1] = $14 + $15 + $16 + $17 }
		END {
			for (process in used) {
				all += used[process]
				above = process
				while (above > 1 && !index(own, "/" above "/")) above = parent[above]
				if (above > 1) ours += used[process]
			}
			printf "own_ticks %d\nall_ticks %d\n", ours, all
		}'
}

# Threads count, too.
processes() { echo "processes $(cat /proc/sys/kernel/ns_last_pid)"; }

# Both directions on the wifi, with Swarm's own packets.
packets() { awk '$1 ~ /^wl/ { sum += $3 + $11 } END { printf "packets %.0f\n", sum }' /proc/net/dev; }

# Those that the phone sends to other phones.
pings() {
	awk '$1 == "Icmp:" && column { print "pings", $column }
		$1 == "Icmp:" { for (field = 2; field <= NF; field++) if ($field == "OutEchos") column = field }' /proc/net/snmp
}

counters() {
	written
	ticks
	processes
	packets
	pings
}

before=$(counters)
sleep "$1"
{ echo "$before" && counters; } | awk '$1 in first { printf "%s=%.0f\n", $1, $2 - first[$1] } { first[$1] = $2 }'
