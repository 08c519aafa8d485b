# task_memory.sh CONTAINER...: prints `CONTAINER BYTES` for each one that still runs. Needs no root, and changes nothing.
# The bytes are those of `docker stats`, which answers late on a busy phone, and with nothing on some kernels.
# The phone's own `MemTotal BYTES` and `MemAvailable BYTES` follow, and `ForContainers BYTES`, their common limit.
# shellcheck shell=sh

GROUPS_FOLDER=/sys/fs/cgroup

# in_use GROUP: without the cached files that the kernel drops first. Version 1 of cgroups has the longer names.
in_use() {
	local usage="$1/memory.current"
	if [ ! -e "$usage" ]; then
		usage=$1/memory.usage_in_bytes
	fi
	awk 'NF == 1 { used = $1 }
		$1 == "inactive_file" || $1 == "total_inactive_file" { cached = $2 }
		END { printf "%.0f\n", (used > cached ? used - cached : 0) }' "$usage" "$1/memory.stat" 2>/dev/null
}

main() {
	local container group bytes
	for container in "$@"; do
		# The group is docker/ID, or system.slice/docker-ID.scope with systemd.
		for group in "$GROUPS_FOLDER"/*/*"$container"* "$GROUPS_FOLDER"/memory/*/*"$container"*; do
			if [ -e "$group/memory.stat" ] && bytes=$(in_use "$group"); then
				printf '%s %s\n' "$container" "$bytes"
				break
			fi
		done
	done
	awk -F '[: ]+' '/^Mem(Total|Available):/ { printf "%s %.0f\n", $1, $2 * 1024 }' /proc/meminfo
	printf 'ForContainers %s\n' "$(bytes_for_containers)"
}

main "$@"
