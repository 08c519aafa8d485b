# Prints what a simulated phone has of the campaign's databases, and changes none of it:
#   copy KIND VOLUME WRITE...
#   record STACK EPOCH HOME STANDBY SPARE
#   unreadable FILE
# shellcheck shell=sh

# show KIND FOLDER_OF_A_VOLUME
show() {
	local journal
	for journal in "$2"/_data/journal "$2"/cloudlet.*/journal; do
		if [ -s "$journal" ]; then
			echo "copy $1 ${2##*/} $(tr '\n' ' ' <"$journal")"
		fi
	done
}

show_store() {
	local volume
	for volume in "$1"/live/*; do
		show live "$volume"
	done
	for volume in "$1"/snapshots/*/*; do
		show snapshot "$volume"
	done
}

# Stores come first, because a phone makes a volume of a store's files before it deletes them.
for image in /var/lib/docker/cloudlet-failover/*.btrfs; do
	store=/run/cloudlet-failover/$(basename "$image" .btrfs)/store
	if grep -q " $store btrfs" /proc/mounts; then
		show_store "$store"
	elif [ -e "$image" ]; then
		# A mount of ours could meet the phone's own, and two mounts destroy a file system.
		unpacked=$(mktemp -d)
		only='^/((live|snapshots(/[^/]+)?)(/[^/]+(/_data(/journal)?)?)?)?$'
		if btrfs restore --snapshots --path-regex "$only" "$image" "$unpacked" >/dev/null 2>&1; then
			show_store "$unpacked"
		else
			echo "unreadable $image"
		fi
		rm -rf "$unpacked"
	fi
done

for volume in /var/lib/docker/volumes/*; do
	# With this mark, the folder is a mount of the store.
	if [ ! -e "$volume/cloudlet.protected" ] || ! grep -q " $volume btrfs" /proc/mounts; then
		show volume "$volume"
	fi
done

for stack in /var/lib/cloudlet-failover/stacks/*; do
	if [ -s "$stack/record" ]; then
		echo "record ${stack##*/} $(cat "$stack/record")"
	fi
done
