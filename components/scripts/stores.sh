# As root. Takes data out of the store of a protected stack. It does not need the phone's failover program.
#   stores.sh dissolve STACK [VOLUME...]   removes the phone's store and record. It first sets these volumes aside, from
#                                          the live store or else from the snapshot, and prints each with its new name
#   stores.sh delete STACK VOLUME          deletes a volume of the live store
# shellcheck shell=sh
set +e
. include/changes.sh
. include/services.sh
. include/store.sh

DOCKER_SECONDS=20
# A task that found its volume a moment ago may still be starting.
START_SECONDS=2

# users VOLUME: its running containers
users() {
	timeout "$DOCKER_SECONDS" docker ps -q --filter "volume=$1"
}

# stop_users VOLUME
stop_users() {
	local running
	while :; do
		running=$(users "$1") || return
		[ -n "$running" ] || return 0
		echo "$running" | xargs docker stop >/dev/null || return
	done
}

close_volumes() {
	local stored
	[ -d "$STORE/live" ] || return 0
	for stored in "$STORE"/live/*; do
		if [ -e "$DOCKER/${stored##*/}/$PROTECTED" ]; then
			umount -l "$DOCKER/${stored##*/}" || return
		fi
	done
	sleep "$START_SECONDS"
	for stored in "$STORE"/live/*; do
		if [ -d "$stored" ]; then
			stop_users "${stored##*/}" || return
		fi
	done
}

# set_aside VOLUME FOLDER: keeps these files until the user deletes them, and prints the volume and its new name
set_aside() {
	local copy="${IMAGE%.*}.aside" name
	[ -n "$(ls -A "$2")" ] || return 0
	# BusyBox's df finds no file system for a folder in a subvolume.
	[ "$(copy_kilobytes "$2")" -lt $(($(stat -f -c '%a * %S / 1024' "$DOCKER"))) ] || return
	rm -rf "$copy"
	(need_gnu_tar && copy_folder "$2" "$copy") || return
	sync -f "$copy" || return
	# The volume appears only when its files are complete.
	name=$(name_for_old_data "$DOCKER" "$1")
	docker volume create --label "com.docker.stack.namespace=$STACK" "$name" >/dev/null || return
	carry_records "$2" "$DOCKER/$name" || return
	rmdir "$DOCKER/$name/_data" || return
	mv "$copy" "$DOCKER/$name/_data" || return
	sync -f "$DOCKER" || return
	echo "$1 $name"
}

set_volumes_aside() {
	local snapshot volume stored
	snapshot=$(latest_snapshot)
	for volume; do
		for stored in "$STORE/live/$volume" "$STORE/snapshots/$snapshot/$volume"; do
			if [ -d "$stored/_data" ]; then
				set_aside "$volume" "$stored/_data" || die "cannot set $volume aside; check that the disk is not full"
				break
			fi
		done
	done
}

# restore_plain_files VOLUMES: files that were on their way into the store, or out of it, are a plain volume again.
# The other volumes stay sealed, so that no task starts with an empty one.
restore_plain_files() {
	local own
	for own in "$DOCKER"/*; do
		is_sealed "$own/_data" || continue
		case " $1 " in
		*" ${own##*/} "*) ;;
		*) continue ;;
		esac
		if [ -d "$own/$PLAIN" ]; then
			mv "$own/$PLAIN" "$own/$NEW"
		fi
		finish_swap "$own/_data"
	done
}

delete_store() {
	if [ -n "$(loop_device)" ]; then
		umount -l "$STORE"
	fi
	remove_image
}

# The volumes in the hidden settings of the stack.
configured_volumes() (
	if [ -s "$SETTINGS.hidden" ]; then
		# shellcheck source=/dev/null
		. "$SETTINGS.hidden"
	fi
	echo "${VOLUMES-}"
)

remove_record_and_store() {
	if [ -e "$IMAGE" ]; then
		ensure_mounted
		close_volumes || die "cannot stop the containers that use the store of $STACK"
		set_volumes_aside "$@"
	fi
	rm -f "$PLACE/stacks/$STACK/record" "$PLACE/stacks/$STACK"/armed.* "$PLACE/stacks/$STACK"/resigned.*
	delete_store
	rm -f "$RUN/lease" "$RUN/wanted" "$RUN"/*.error
	restore_plain_files "$(configured_volumes) $*"
	sync
}

# The program looks after the stacks that have settings at its start.
restart_program() {
	if service_is_enabled cloudlet-failover; then
		service_do restart cloudlet-failover
	fi
}

show_settings() {
	mv "$SETTINGS.hidden" "$SETTINGS"
	restart_program
}

dissolve() {
	locate_store "$1"
	shift
	SETTINGS=$PLACE/stacks/$STACK/settings
	# The program would open the volumes again. It must not stop, because the copy may outlast the leases of other stacks.
	if [ -s "$SETTINGS" ] || [ -s "$SETTINGS.hidden" ]; then
		trap '' HUP PIPE
		trap show_settings EXIT
		if [ -s "$SETTINGS" ]; then
			mv "$SETTINGS" "$SETTINGS.hidden"
		fi
		restart_program
	fi
	remove_record_and_store "$@"
}

delete() {
	local running
	locate_store "$1"
	ensure_mounted
	running=$(users "$2") || die "Docker has not listed its containers"
	[ -z "$running" ] || die "a container still uses $2"
	# Nothing else would remove the anonymous volumes of old tasks.
	docker ps -aq --filter "volume=$2" --filter label=com.docker.swarm.task.id | xargs -r docker rm -v >/dev/null
	docker ps -aq --filter "volume=$2" | xargs -r docker rm >/dev/null
	if mountpoint -q "$DOCKER/$2"; then
		umount -l "$DOCKER/$2" || return
	fi
	docker volume rm "$2" >/dev/null 2>&1
	rm -rf "${STORE:?}/live/$2"
}

main() {
	"$@"
}

main "$@"
