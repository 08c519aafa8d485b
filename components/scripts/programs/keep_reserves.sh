#!/bin/sh
# Made by cloudlet. `cloudlet:engine: {watchdog: false}` in the lab's file removes it.
#
# Keeps some memory and disk from the services, so that SSH and Docker work when a service takes all the rest.
set +e

# All containers together get five sixths of the memory, or all but 384 MB. While they use more, the limit would kill
# one of them, so it waits. With cgroups of version 2, systemd gives them no common parent: the daemons get a minimum.
protect_memory() {
	if [ "$limit" = memory.max ] && booted_with_systemd; then
		for unit in system.slice:208M docker:128M containerd:48M sshd:16M ssh:16M NetworkManager:16M; do
			systemctl set-property --runtime "${unit%:*}" "MemoryMin=${unit#*:}"
		done
		return 0
	fi
	bytes=$(awk '/^MemTotal:/ { printf "%.0f", ($2 - ($2 < 6 * 393216 ? $2 / 6 : 393216)) * 1024 }' /proc/meminfo)
	mkdir -p "$group" && awk -v most="$bytes" '/^(anon|total_rss) / && $2 > most + 0 { exit 1 }' "$group/memory.stat" &&
		echo "$bytes" >"$group/$limit"
}

# The kernel kills the largest process, which is dockerd if a service has many small ones. sshd protects itself.
lower_oom_scores() {
	for pid in $(pidof dockerd containerd NetworkManager wpa_supplicant iwd); do
		read -r score <"/proc/$pid/oom_score_adj" && [ "$score" = 0 ] && echo -500 >"/proc/$pid/oom_score_adj"
	done
}

# It leaves more than the 200 MB below which `status` reports a full disk.
fill_reserve() {
	reserve=$(reserve_folder) && mkdir -p "$reserve" || return
	for part in $(seq 16 -1 1); do
		[ -s "$reserve/$part" ] || { [ "$(free_mb "$reserve")" -gt 300 ] && fallocate -l 8M "$reserve/$part"; } || return
	done
}

# Containers outlive a crashed Docker, and would take its room. Docker would end them at its start anyway.
release() {
	[ "$(free_mb "$(reserve_folder)")" -lt 8 ] || return 0
	cat "$group"/*/cgroup.procs /sys/fs/cgroup/system.slice/docker-*.scope/cgroup.procs | xargs -r kill -9
	make_room 16
} 2>/dev/null

main() {
	group=/sys/fs/cgroup/memory/docker limit=memory.limit_in_bytes none=-1 protected='' served=''
	[ ! -e /sys/fs/cgroup/cgroup.controllers ] || group=/sys/fs/cgroup/docker limit=memory.max none=max
	if [ "${1-}" = release ]; then release && return; fi
	trap 'echo "$none" >"$group/$limit"; exit 0' TERM
	while :; do
		if [ -z "$protected" ] && protect_memory; then protected=yes; fi
		lower_oom_scores
		# OpenRC starts a crashed Docker again after 10 s, without the argument `release`.
		if dockerd=$(pidof dockerd); then fill_reserve; else release; fi
		# A manager that starts takes up to 64 MB for Raft's log, so its tasks need room afterwards.
		if [ "${dockerd:-$served}" != "$served" ] && docker_is_back_in_swarm >/dev/null; then make_room 16 && served=$dockerd; fi
		sleep 5 &
		wait $!
	done 2>/dev/null
}

main "$@"
