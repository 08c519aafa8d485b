# inventory.sh NOW [VOLUME... | --all], as root. Lists each copy of a volume that the phone has, also while its Docker is
# stopped. It does not ask the phone's failover program, which may be missing or from an older release. It prints:
#   room DISK MEMORY       free megabytes
#   name PHONE             the phone's name in its records
#   record STACK RECORD    the phone's own record of a protected stack
#   agreed STACK RECORD    the swarm's, on a manager
#   unmounted STACK FILE   a store that cannot be read
#   seeded STACK PHONE     that phone has sent the store's snapshot before this one was its standby
#   awaited NOTE           a line of `volume_home.sh await`
#   copy KIND STACK NAME GENERATION CONTENT KILOBYTES WRITTEN
# KIND is plain, open, live or snapshot; open is a live store that Docker can use. Size and time take long, so only
# the VOLUMEs get them. WRITTEN is the newest file's time. A time after NOW comes from a wrong clock, and does not count.
# shellcheck shell=sh
set +e
. include/store.sh

# print_copy KIND STACK NAME FOLDER
print_copy() {
	local content=files
	local kilobytes=''
	local written=''
	local generation
	generation=$(cat "${4%/*}/$GENERATION" 2>/dev/null)
	if [ -z "$(find "$4/" -mindepth 1 -maxdepth 1 | head -n 1)" ]; then
		content=empty
	fi
	case " $measured " in
	*" ${3%%.moved-*} "* | " --all ")
		kilobytes=$(du -sk "$4/" | cut -f 1)
		written=$(find "$4/" -exec stat -c %Y {} + | unwrap_times |
			awk -v now="$latest" '$1 <= now && $1 > n { n = $1 } END { print n }')
		;;
	esac 2>/dev/null
	echo "copy $1 $2 $3 ${generation:-0} $content ${kilobytes:--} ${written:-0}"
}

# An interrupted restore leaves a volume without its files. If Docker has started a service with it, it has newer ones.
awaits_files() {
	local users
	[ -e "$1/$WAITS" ] || return 1
	if users=$(docker ps -aq --filter "volume=${1##*/}" 2>/dev/null); then
		[ -z "$users" ]
	else
		# The list must work while Docker is stopped, and must not hide files then.
		[ -z "$(find "$1/_data/" -mindepth 1 -maxdepth 1 | head -n 1)" ]
	fi
}

list_plain() {
	local own
	for own in "$root"/volumes/*; do
		if [ ! -d "$own" ] || [ -e "$own/$PROTECTED" ]; then
			continue
		fi
		if is_sealed "$own/_data"; then
			# The files are on their way into a store, or out of it.
			if [ -d "$own/$PLAIN" ]; then
				print_copy plain - "${own##*/}" "$own/$PLAIN"
			elif [ -d "$own/$NEW" ] && [ -e "$own/$GENERATION" ]; then
				print_copy plain - "${own##*/}" "$own/$NEW"
			fi
			continue
		fi
		finish_swap "$own/_data"
		if [ -d "$own/_data" ] && ! awaits_files "$own"; then
			print_copy plain - "${own##*/}" "$own/_data"
		fi
	done
}

# list_subvolume KIND SUBVOLUME
list_subvolume() {
	local stored kind folder
	for stored in "$STORE/$2"/*; do
		kind=$1
		if [ "$kind" = live ] && [ -e "$DOCKER/${stored##*/}/$PROTECTED" ]; then
			kind=open
		fi
		# A restore may be between the two steps of its swap.
		for folder in "$stored/_data" "$stored/$NEW"; do
			if [ -d "$folder" ]; then
				print_copy "$kind" "$STACK" "${stored##*/}" "$folder"
				break
			fi
		done
	done
}

list_stores() {
	local image snapshot pin
	for image in "$root"/cloudlet-failover/*.btrfs; do
		[ -e "$image" ] || continue
		locate_store "$(basename "$image" .btrfs)"
		if ! (ensure_mounted) 2>/dev/null; then
			echo "unmounted $STACK $image"
			continue
		fi
		list_subvolume live live
		for pin in "$STORE"/pins/seeded.*; do
			if [ -e "$pin" ]; then
				echo "seeded $STACK ${pin##*/seeded.}"
			fi
		done
		if snapshot=$(latest_snapshot); then
			list_subvolume snapshot "snapshots/$snapshot"
		fi
	done
}

list_records() {
	local record
	[ -s "$PLACE/settings" ] || return 0
	sed -n 's/^PHONE=/name /p' "$PLACE/settings"
	for record in "$PLACE"/stacks/*/record; do
		if [ -s "$record" ]; then
			echo "record $(basename "${record%/*}") $(cat "$record")"
		fi
	done
	# Without a leader, Docker would wait for a long time.
	timeout 5 docker config ls --filter label=cloudlet.failover \
		--format 'agreed {{.Label "cloudlet.failover"}} {{.Label "cloudlet.record"}}' 2>/dev/null || true
}

main() {
	latest=$1
	shift
	measured=$*
	root=$(docker_root '')
	echo "room $(free_mb "$root") $(awk '/^MemAvailable:/ { printf "%d", $2 / 1024 }' /proc/meminfo)"
	sed 's/^/awaited /' "$root/cloudlet-image-records/awaited" 2>/dev/null
	list_records
	list_stores
	list_plain
}

main "$@"
