# Finds and mounts the store of a protected stack, without the phone's failover program, which may be missing or from
# an older release. components/storage/failover/program/linux/btrfs.py describes a store.
# shellcheck shell=sh
. include/volumes.sh

# Not with cloudlet's other files, so that a store stays in use if `make down` could not empty it.
# shellcheck disable=SC2034 # for the scripts that include this file
PLACE=/var/lib/cloudlet-failover
# What a volume had before it was sealed, until the store has it.
# shellcheck disable=SC2034 # likewise
PLAIN=cloudlet.plain

# locate_store STACK: sets STACK, RUN, STORE, DOCKER and IMAGE
# shellcheck disable=SC2034 # likewise
locate_store() {
	local root
	root=$(docker_root '')
	STACK=$1
	RUN=/run/cloudlet-failover/$1
	STORE=$RUN/store
	DOCKER=$root/volumes
	IMAGE=$root/cloudlet-failover/$1.btrfs
	if [ ! -d "$RUN" ]; then
		(umask 077 && mkdir -p "$RUN")
	fi
}

# The failover program leaves a half-made store if it is stopped while it fills the file.
remove_image() {
	rm -f "$IMAGE" "$IMAGE.new"
	rmdir "${IMAGE%/*}" 2>/dev/null || true
}

# The name of the last snapshot that came from the home. Fails if there is none.
latest_snapshot() {
	grep -s . "$STORE/pins/latest"
}

# Prints nothing if the store is not mounted.
loop_device() {
	awk -v store="$STORE" '$2 == store { print $1 }' /proc/mounts
}

mount_store() {
	local sectors
	[ -z "$(loop_device)" ] || return 0
	[ -e "$IMAGE" ] || return
	mkdir -p "$STORE" || return
	# A discard would give the file's room back to the disk, which may then fill up.
	mount -t btrfs -o loop,noatime,nodiscard "$IMAGE" "$STORE" || return
	# The failover program counts the store's writes from here.
	sectors=$(awk '{ print $7 }' "/sys/block/$(basename "$(loop_device)")/stat")
	echo "$(cut -d . -f 1 /proc/uptime) $sectors" >"$RUN/written"
	mkdir -p "$STORE/snapshots" "$STORE/pins"
}

# The failover program may mount the store just now, and two mounts destroy a file system.
ensure_mounted() {
	[ -z "$(loop_device)" ] || return 0
	modprobe -a btrfs loop 2>/dev/null
	(flock 8 && mount_store) 8>"$RUN/mutex" || die "the store $IMAGE cannot be mounted"
}
