# The store of a protected stack: btrfs in a file, mounted at $STORE.
#   live/VOLUME    only on the home, which mounts it over Docker's folder of the volume while it may serve
#   snapshots/ID   read-only snapshots of live
#   pins/          the snapshots that stay: `latest` came from the home, and the phone PHONE has `sent.PHONE`
# Below that mount, the volume is sealed: its _data is a broken link, so Docker starts no container with it.
# shellcheck shell=sh disable=SC2154,SC2153
. include/volumes.sh

# What a volume had before it was sealed, until the store has it.
PLAIN=cloudlet.plain
# A store leaves so much of the disk to Docker, SSH and the other stacks.
SPARE_MB=256
# Seconds for a request that moves no data. ssh notices a dead phone sooner.
PATIENCE=20

# locate_store STACK: $RUN does not outlive a boot
locate_store() {
	STACK=$1
	RUN=/run/cloudlet-failover/$1
	STORE=$RUN/store
	root=$(docker_root '')
	DOCKER=$root/volumes
	IMAGE=$root/cloudlet-failover/$1.btrfs
	[ -d "$RUN" ] || (umask 077 && mkdir -p "$RUN")
}

# keep FILE TEXT: in one step, which outlives a power cut
keep() { echo "$2" >"$1.new" && sync "$1.new" && mv "$1.new" "$1" && sync "${1%/*}"; }

pinned() { grep -s . "$STORE/pins/$1"; }

has_store() { grep -q " $STORE btrfs rw" /proc/mounts; }

loop_device() { awk -v store="$STORE" '$2 == store { print $1 }' /proc/mounts; }

sectors_written() { awk '{ print $7 }' "/sys/block/$(basename "$(loop_device)")/stat"; }

mount_store() {
	[ -z "$(loop_device)" ] || return 0
	# A discard would give the file's room back to the disk, which may then fill up.
	[ -e "$IMAGE" ] && mkdir -p "$STORE" && mount -t btrfs -o loop,noatime,nodiscard "$IMAGE" "$STORE" || return
	echo "$now $(sectors_written)" >"$RUN/written"
	mkdir -p "$STORE/snapshots" "$STORE/pins"
}

# For scripts beside the failover program, which may mount the store just now.
ensure_mounted() {
	[ -z "$(loop_device)" ] || return 0
	modprobe -a btrfs loop 2>/dev/null
	now=$(cut -d . -f 1 /proc/uptime)
	(flock 8 && mount_store) 8>"$RUN/mutex" || die "the store $IMAGE cannot be mounted"
}

# has_disk_for MEGABYTES
has_disk_for() { [ $(($1 + SPARE_MB)) -le "$(free_mb "${IMAGE%/*}")" ]; }

refuse_size() {
	die "stacks.$STACK.failoverSize: a store of $SIZE MB does not fit, because the disk has $(free_mb "${IMAGE%/*}") MB" \
		"free, and $SPARE_MB MB must stay free. Write a smaller failoverSize, or free disk"
}

create_store() {
	mkdir -p "${IMAGE%/*}"
	chmod 700 "${IMAGE%/*}"
	rm -f "$IMAGE.new"
	has_disk_for "$SIZE" || refuse_size
	# With --mixed, a commit writes small blocks, and each only once.
	if ! { fallocate -l "${SIZE}M" "$IMAGE.new" && mkfs.btrfs -qfK --mixed "$IMAGE.new" >/dev/null; }; then
		rm -f "$IMAGE.new"
		die "no store of $SIZE MB can be made for $STACK; free disk, or lower its failoverSize"
	fi
	sync "$IMAGE.new" && mv "$IMAGE.new" "$IMAGE" && sync "${IMAGE%/*}"
}

# The bytes of the store's file that btrfs uses.
filesystem_bytes() { btrfs filesystem show --raw "$STORE" | awk '$1 == "devid" { print $4 }' | grep .; }

# Gives the rest of the file back to the disk. ext4 keeps what a failed fallocate got.
trim_store() {
	bytes=$(filesystem_bytes) || return
	if [ "$(stat -c %s "$IMAGE")" -gt "$bytes" ]; then
		truncate -s "$bytes" "$IMAGE"
		losetup -c "$(loop_device)"
	fi
}

# Makes the store, or lets it grow to SIZE megabytes.
make_store() {
	[ -e "$IMAGE" ] || create_store
	mount_store || die "the store $IMAGE cannot be mounted"
	trim_store
	missing=$((SIZE - $(stat -c %s "$IMAGE") / 1048576))
	[ "$missing" -gt 0 ] || return 0
	has_disk_for "$missing" || refuse_size
	if ! fallocate -l "${SIZE}M" "$IMAGE"; then
		trim_store
		refuse_size
	fi
	losetup -c "$(loop_device)" && btrfs -q filesystem resize max "$STORE"
}

delete_store() {
	[ -z "$(loop_device)" ] || umount -l "$STORE"
	rm -f "$IMAGE"
	rmdir "${IMAGE%/*}" 2>/dev/null || true
}

remove_store() {
	[ ! -d "$STORE/live" ] || die "the store of $STACK still has the data of its volumes"
	delete_store
	for volume in $VOLUMES; do
		[ -L "$DOCKER/$volume/_data" ] && [ ! -d "$DOCKER/$volume/$PLAIN" ] || continue
		# Docker removes no volume of a stopped task.
		docker ps -aq --filter "volume=$volume" | xargs -r docker rm
		docker volume rm "$volume"
	done >/dev/null
}

subvolume_fact() { btrfs subvolume show "$STORE/$1" | sed -n "s/^[[:space:]]*$2:[[:space:]]*//p"; }

# is_unchanged_since ID. A write counts only when btrfs has committed it. On some kernels, a snapshot leaves the
# generation of its source as it is.
is_unchanged_since() {
	[ -n "$1" ] && btrfs -q filesystem sync "$STORE" && generation=$(subvolume_fact live Generation | grep .) &&
		taken=$(subvolume_fact "snapshots/$1" 'Gen at creation' | grep .) && [ "$generation" -le "$taken" ]
}

# Deletes each snapshot that has no pin and is not under way, and so each partial one.
prune() {
	for snapshot in "$STORE"/snapshots/*; do
		[ ! -d "$snapshot" ] || grep -qsxF "${snapshot##*/}" "$STORE"/pins/* "$RUN"/in_flight.* ||
			btrfs -q subvolume delete "$snapshot"
	done
}

# Also those that the compose file has no more.
all_volumes() { echo "$VOLUMES" && ls "$STORE/live" 2>/dev/null; }

is_open() { for volume in $VOLUMES; do [ -e "$DOCKER/$volume/$PROTECTED" ] || return 1; done; }

# users VOLUME...: their running containers
users() {
	# shellcheck disable=SC2046
	timeout "$PATIENCE" docker ps -q $(printf -- '--filter volume=%s ' "$@")
}

stop_users() {
	[ $# -gt 0 ] || return 0
	# A task that found its volume a moment ago is still starting.
	sleep 2
	while running=$(users "$@") || return; [ -n "$running" ]; do
		# shellcheck disable=SC2086
		docker stop $running >/dev/null || return
	done
}

# BusyBox's df finds no file system for a folder in a subvolume.
has_room() { [ "$(du -sk "$1" | cut -f 1)" -lt $(($(stat -f -c '%a * %S / 1024' "$2"))) ]; }

# copy_folder FROM TO: TO is complete, or it does not exist
copy_folder() {
	part=${2%/*}/$PART.copy
	rm -rf "$part"
	has_room "$1" "${2%/*}" || die "${2%/*} has no room for $1"
	cp -a "$1" "$part" && sync -f "$part" && mv "$part" "$2" && sync -f "$2"
}

make_volume() { docker volume create --label "com.docker.stack.namespace=$STACK" "$1" >/dev/null; }

# set_aside VOLUME FOLDER: keeps these files as `make move` keeps old data, until the user deletes them. Sets $aside
# to the name of their volume; to nothing if there are no files.
set_aside() {
	aside=''
	[ -n "$(ls -A "$2" 2>/dev/null)" ] || return 0
	aside=$(name_for_old_data "$DOCKER" "$1")
	# The volume appears only when its files are complete.
	copy=${IMAGE%.*}.aside
	rm -rf "$copy" && mkdir "$copy" && copy_folder "$2" "$copy/_data" && make_volume "$aside" &&
		rmdir "$DOCKER/$aside/_data" && mv "$copy/_data" "$DOCKER/$aside" && rmdir "$copy" && sync -f "$DOCKER"
}

# set_all_aside [SUBVOLUME]: by default, the last snapshot that came from the home
set_all_aside() {
	for stored in "$STORE/${1:-snapshots/$(pinned latest)}"/*; do set_aside "${stored##*/}" "$stored/_data" || return; done
}

# generation_in SUBVOLUME VOLUME
generation_in() { cat "$STORE/$1/$2/$GENERATION" 2>/dev/null || echo 0; }

# drop_volume VOLUME: deletes a volume of the live store that no container uses
drop_volume() {
	if mountpoint -q "$DOCKER/$1"; then umount -l "$DOCKER/$1" || return; fi
	docker volume rm "$1" >/dev/null 2>&1
	rm -rf "${STORE:?}/live/$1"
}

# drop_removed_volumes KEPT: `docker volume rm` deletes a volume's files, but not its folder in the store
drop_removed_volumes() {
	for stored in "$STORE"/live/*; do
		case " $1 " in *" ${stored##*/} "*) continue ;; esac
		if [ -d "$stored" ] && [ ! -d "$stored/_data" ] && [ ! -d "$stored/$NEW" ]; then
			drop_volume "${stored##*/}" || return
		fi
	done
}

# seal VOLUME: gives its files to the store. After a kill at any line, it goes on.
seal() {
	own=$DOCKER/$1 stored=$STORE/live/$1
	make_volume "$1" || return
	if [ -d "$stored" ]; then rm -rf "${own:?}/$NEW"; else finish_swap "$own/_data"; fi
	if [ -d "$own/_data" ]; then
		[ -d "$stored" ] || has_room "$own/_data" "$STORE" || die "the store has no room for $1"
		mv "$own/_data" "$own/$PLAIN" || return
	fi
	[ -L "$own/_data" ] || ln -s "sealed by cloudlet's failover" "$own/_data" || return
	if [ ! -d "$stored" ]; then
		new=$STORE/live/.new
		rm -rf "$new" && mkdir -p "$new" "$own/$PLAIN" && stop_users "$1" &&
			copy_folder "$own/$PLAIN" "$new/_data" && echo "$STORE" >"$new/$PROTECTED" || return
		cp "$own/$GENERATION" "$new" 2>/dev/null
		sync -f "$new" && mv "$new" "$stored" && sync -f "$stored" || return
	elif [ -d "$own/$PLAIN" ]; then
		stop_users "$1" && set_aside "$1" "$own/$PLAIN" || return
	fi
	rm -rf "${own:?}/$PLAIN" "${own:?}/$GENERATION"
	# A snapshot may come from the middle of a restore.
	finish_swap "$stored/_data"
}

# unseal VOLUME: makes it a plain volume again
unseal() {
	own=$DOCKER/$1 stored=$STORE/live/$1
	if [ -d "$stored" ]; then
		seal "$1" && copy_folder "$stored/_data" "$own/$NEW" || return
		keep "$own/$GENERATION" $(($(cat "$stored/$GENERATION" 2>/dev/null || echo 0) + 1)) || return
		rm -rf "$STORE/live/.old" && mv "$stored" "$STORE/live/.old" && sync -f "$STORE" || return
	elif [ -d "$own/$PLAIN" ]; then
		mv "$own/$PLAIN" "$own/$NEW"
	fi
	finish_swap "$own/_data"
}

close_volumes() {
	for volume in $(all_volumes); do
		[ ! -e "$DOCKER/$volume/$PROTECTED" ] || umount -l "$DOCKER/$volume" || return
	done
	# shellcheck disable=SC2046
	stop_users $(ls "$STORE/live" 2>/dev/null)
}
