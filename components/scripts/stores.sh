# As root. Takes data out of the store of a protected stack. It does not need the phone's failover program.
#   stores.sh dissolve STACK [VOLUME...]   removes the phone's store and record. It first sets these volumes aside, from
#                                          the live store or else from the snapshot, and prints each with its new name
#   stores.sh delete STACK VOLUME          deletes a volume of the live store
# shellcheck shell=sh
set +e
. include/services.sh
. include/store.sh

PLACE=/var/lib/cloudlet-failover
# store.sh has the volumes of the live store, too.
VOLUMES=''

set_volumes_aside() {
	snapshot=$(pinned latest)
	for volume; do
		for stored in "$STORE/live/$volume" "$STORE/snapshots/$snapshot/$volume"; do
			[ -d "$stored/_data" ] || continue
			set_aside "$volume" "$stored/_data" || die "cannot set $volume aside; check that the disk is not full"
			[ -z "$aside" ] || echo "$volume $aside"
			break
		done
	done
}

# Files that were on their way into the store, or out of it, are a plain volume again. The other volumes stay sealed,
# so that no task starts with an empty one.
restore_plain_files() {
	for own in "$DOCKER"/*; do
		is_sealed "$own/_data" || continue
		case " $1 " in *" ${own##*/} "*) ;; *) continue ;; esac
		[ ! -d "$own/$PLAIN" ] || mv "$own/$PLAIN" "$own/$NEW"
		finish_swap "$own/_data"
	done
}

remove_record_and_store() {
	if [ -e "$IMAGE" ]; then
		ensure_mounted
		close_volumes || die "cannot stop the containers that use the store of $STACK"
		set_volumes_aside "$@"
	fi
	rm -f "$PLACE/stacks/$STACK/record" "$PLACE/stacks/$STACK"/armed.* "$PLACE/stacks/$STACK"/resigned.*
	delete_store
	rm -f "$RUN/lease" "$RUN/wanted" "$RUN"/*.error
	if [ -s "$SETTINGS.hidden" ]; then
		# shellcheck source=/dev/null
		. "$SETTINGS.hidden"
	fi
	restore_plain_files "$VOLUMES $*"
	sync
}

# The loop looks after the stacks that have settings at its start.
restart_loop() {
	if service_is_enabled cloudlet-failover; then service_do restart cloudlet-failover; fi
}

show_settings() {
	mv "$SETTINGS.hidden" "$SETTINGS"
	restart_loop
}

dissolve() {
	locate_store "$1"
	shift
	SETTINGS=$PLACE/stacks/$STACK/settings
	# The loop would open the volumes again. It must not stop, because the copy may outlast the leases of other stacks.
	if [ -s "$SETTINGS" ] || [ -s "$SETTINGS.hidden" ]; then
		trap '' HUP PIPE
		trap show_settings EXIT
		[ ! -s "$SETTINGS" ] || mv "$SETTINGS" "$SETTINGS.hidden"
		restart_loop
	fi
	remove_record_and_store "$@"
}

delete() {
	locate_store "$1"
	ensure_mounted
	[ -z "$(users "$2")" ] || die "a container still uses $2"
	docker ps -aq --filter "volume=$2" | xargs -r docker rm >/dev/null
	drop_volume "$2"
}

main() { "$@"; }

main "$@"
