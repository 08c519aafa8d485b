# For lib.sh: how much of a phone's memory its containers may use.
# shellcheck shell=sh

# The containers together get all memory but one part in so many, and but this much at most.
MEMORY_PARTS=6
SPARE_MEMORY_MB=384

bytes_for_containers() {
	awk -v parts="$MEMORY_PARTS" -v most="$((SPARE_MEMORY_MB * 1024))" '/^MemTotal:/ {
		spare = $2 / parts
		if (spare > most + 0) spare = most
		printf "%.0f", ($2 - spare) * 1024
	}' /proc/meminfo
}
