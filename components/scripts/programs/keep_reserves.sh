#!/bin/sh
# Made by cloudlet. `cloudlet:engine: {watchdog: false}` in the lab's file removes it.
#
# Keeps some memory and disk from the services, so that SSH and Docker work when a service takes all the rest.
set +e

OOM_SCORE=-500
# The reserve on the disk has numbered files, which make_room deletes one by one.
RESERVE_FILES=16
RESERVE_FILE_MB=8
# The reserve grows only while the disk has more room. So it leaves more than the 200 MB below which `status` reports
# a full disk.
SPARE_DISK_MB=300
ROUND_SECONDS=5
# A round starts several processes, which costs battery. So the program skips rounds while nothing changes. After so many, it
# looks for daemons that have restarted.
SKIPPED_ROUNDS=11

# Sets $group to the containers' cgroup, $limit to the name of its file with the limit, and $none to the value for no limit.
find_cgroup() {
	if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
		group=/sys/fs/cgroup/docker
		limit=memory.max
		none=max
	else
		group=/sys/fs/cgroup/memory/docker
		limit=memory.limit_in_bytes
		none=-1
	fi
}

# Whether the containers are in systemd's system.slice, together with the daemons, instead of $group.
shares_slice() {
	[ "$limit" = memory.max ] && booted_with_systemd && ! grep -qs cgroupdriver=cgroupfs /etc/docker/daemon.json
}

# uses_at_most BYTES CGROUP
uses_at_most() { awk -v most="$1" '/^(anon|total_rss) / && $2 > most + 0 { exit 1 }' "$2/memory.stat"; }

# write_swap_limit VERSION_2 VERSION_1. Version 1 limits the sum of memory and swap. Some kernels cannot limit swap.
write_swap_limit() {
	if [ -e "$group/memory.swap.max" ]; then
		echo "$1" >"$group/memory.swap.max"
	elif [ -e "$group/memory.memsw.limit_in_bytes" ]; then
		echo "$2" >"$group/memory.memsw.limit_in_bytes"
	fi
}

protect_daemons() {
	local unit
	[ "$limit" = memory.max ] && booted_with_systemd || return 0
	for unit in system.slice:208M docker:128M containerd:48M sshd:16M ssh:16M NetworkManager:16M; do
		systemctl set-property --runtime "${unit%:*}" "MemoryMin=${unit#*:}"
	done
}

# The containers get no swap: postmarketOS swaps into memory (zram), which counts against no limit, and so would fill
# the reserve. Fails while the containers use more than their limit, because the limit would kill one of them.
limit_containers() {
	local bytes
	bytes=$(bytes_for_containers)
	if shares_slice; then
		uses_at_most "$bytes" /sys/fs/cgroup/system.slice || return
		systemctl set-property --runtime system.slice "MemoryMax=$bytes" MemorySwapMax=0
		return
	fi
	mkdir -p "$group" || return
	uses_at_most "$bytes" "$group" || return
	echo "$bytes" >"$group/$limit" || return
	write_swap_limit 0 "$bytes"
}

lift_limits() {
	if shares_slice; then
		systemctl set-property --runtime system.slice MemoryMax=infinity MemorySwapMax=infinity
		return
	fi
	write_swap_limit max -1
	echo "$none" >"$group/$limit"
}

# The kernel kills the largest process, which is dockerd if a service has many small ones. sshd protects itself.
lower_oom_scores() {
	local pid score
	for pid in $(pidof dockerd containerd NetworkManager wpa_supplicant iwd); do
		if read -r score <"/proc/$pid/oom_score_adj" && [ "$score" = 0 ]; then
			echo "$OOM_SCORE" >"/proc/$pid/oom_score_adj"
		fi
	done
}

# The highest numbers come first, because those files are for Docker's starts.
fill_reserve() {
	local reserve number
	reserve=$(reserve_folder) || return
	mkdir -p "$reserve" || return
	# A copy of Docker's data may have made the files sparse. They reserve nothing, so make them again.
	for number in $(cd "$reserve" && stat -c '%b %s %n' [0-9]* | awk '$1 * 512 < $2 { print $3 }'); do
		rm -f "$reserve/$number"
	done
	for number in $(seq "$RESERVE_FILES" -1 1); do
		if [ ! -s "$reserve/$number" ]; then
			[ "$(free_mb "$reserve")" -gt "$SPARE_DISK_MB" ] || return
			fallocate -l "${RESERVE_FILE_MB}M" "$reserve/$number" || return
		fi
	done
}

# Makes room for Docker's start on a full disk. It first kills the containers, which outlive a crashed Docker and would
# take that room. Docker would end them at its start anyway.
release() {
	[ "$(free_mb "$(reserve_folder)")" -lt "$FULL_DISK_MB" ] || return 0
	cat "$group"/*/cgroup.procs /sys/fs/cgroup/system.slice/docker-*.scope/cgroup.procs | xargs -r kill -9
	make_room "$RESERVE_FILES"
} 2>/dev/null

# all_is_well PID RESERVE: whether this Docker still runs, and the reserve is whole
all_is_well() {
	local number="$RESERVE_FILES"
	[ -n "$1" ] && [ -d "/proc/$1" ] || return
	while [ "$number" -gt 0 ]; do
		[ -s "$2/$number" ] || return
		number=$((number - 1))
	done
}

# await_round PID RESERVE: fails as soon as a round is needed. Unlike sleep, wait lets a trap run at once.
await_round() {
	local skipped=0
	while :; do
		sleep "$ROUND_SECONDS" &
		wait $!
		all_is_well "$1" "$2" || return
		[ "$skipped" -lt "$SKIPPED_ROUNDS" ] || return 0
		skipped=$((skipped + 1))
	done
}

main() {
	local limited=''
	# The process of the last Docker that got room for its tasks.
	local served=''
	local dockerd reserve
	find_cgroup
	if [ "${1-}" = release ]; then
		release
		return
	fi
	trap 'trap "" TERM; lift_limits; exit 0' TERM
	protect_daemons 2>/dev/null
	while :; do
		if [ -z "$limited" ] && limit_containers; then
			limited=yes
		fi
		lower_oom_scores
		# OpenRC starts a crashed Docker again after 10 s, and does not run `keep-reserves release` before that start.
		if dockerd=$(pidof dockerd); then
			fill_reserve
		else
			release
		fi
		# A manager that starts takes up to 64 MB for Raft's log, so its tasks need room afterwards.
		if [ -n "$dockerd" ] && [ "$dockerd" != "$served" ] && docker_is_back_in_swarm >/dev/null; then
			if make_room "$RESERVE_FILES"; then
				served=$dockerd
			fi
		fi
		# Only a new Docker has a new folder.
		reserve=$(reserve_folder)
		while await_round "${limited:+$served}" "$reserve"; do
			lower_oom_scores
		done
	done 2>/dev/null
}

main "$@"
