# As root. The phone's side of components/storage/volumes/replacing.py. New files are first staged beside the volume's own.
#   volume_replace.sh room VOLUME    prints in KB: its size, the room beside its files, and the room on the disk; then
#                                    whether it is in a store
#   volume_replace.sh stage NAME VOLUME
#                                    stages a copy of the files of NAME, which may be the volume itself
#   volume_replace.sh empty VOLUME   stages an empty folder
#   volume_replace.sh images VOLUME  prints the image record of the staged files
#   volume_replace.sh commit [VOLUME STACK GENERATION NAME]...
#                                    sets the files of each volume aside, and gives it the staged ones. It prints the
#                                    names of the new set-aside copies. GENERATION may be 0 for no new one, and NAME
#                                    may be - for a new name
#   volume_replace.sh incomplete     prints name, KB and time of each volume's staged or half written files
#   volume_replace.sh abandon VOLUME deletes these files
# shellcheck shell=sh
. include/volumes.sh
. include/discard.sh
. include/duplicate.sh
. include/mirrors.sh

has_files() {
	local entries
	[ -d "$1" ] || return 1
	entries=$(ls -A "$1") || die "cannot read $1; check the phone's disk"
	[ -n "$entries" ]
}

is_in_store() { [ -e "$volumes/$1/$PROTECTED" ]; }

room() {
	local folder="$volumes/$1/_data"
	local disk size
	disk=$(free_kb "${volumes%/*}")
	if [ ! -d "$folder" ]; then
		echo "0 $disk $disk no"
		return
	fi
	size=$(copy_kilobytes "$folder")
	echo "$size $(free_kb "$folder") $disk $(yes_or_no is_in_store "$1")"
}

stage() {
	local source stack
	source=$(idle_folder "$1")
	if ! folder_of "$2" >/dev/null; then
		confirm_missing "$2"
		stack=$(docker volume inspect --format '{{index .Labels "com.docker.stack.namespace"}}' "$1")
		create_incomplete "$2" "$stack"
	fi
	finish_swap "$volumes/$2/_data"
	duplicate "$source" "$volumes/$2"
}

empty() {
	local folder
	folder=$(idle_folder "$1")
	copy_images "$folder" "$volumes/$1/$NEW_IMAGES"
	mkdir -m 755 "$volumes/$1/$NEW"
}

images() {
	if [ -e "$volumes/$1/$NEW_IMAGES" ]; then
		cat "$volumes/$1/$NEW_IMAGES"
	fi
}

is_complete() {
	finish_swap "$volumes/$1/_data"
	[ -d "$volumes/$1/_data" ] && [ ! -e "$volumes/$1/$WAITS" ]
}

# prepare_aside FOLDER NAME STACK: does all of setting the folder aside that takes long or may fail
prepare_aside() {
	create_incomplete "$2" "$3"
	discard "$volumes/$2/$PART".* "$volumes/$2/$NEW"
	copy_images "$1" "$volumes/$2/$NEW_IMAGES"
	# No rename leads out of a store.
	if [ -e "${1%/*}/$PROTECTED" ]; then
		duplicate "$1" "$volumes/$2"
		complete_copy "$2"
	fi
	flush "$volumes"
}

# move_aside FOLDER NAME: after the one rename, finish_swap completes the copy and the volume, also after a power cut
move_aside() {
	if [ "$2" = - ] && ! is_sealed "$1"; then
		rmdir "$1"
	elif [ "$2" = - ]; then
		return 0
	elif is_complete "$2"; then
		mv "$1" "$(mktemp -u "${1%/*}/$PART.XXXXXX")"
	else
		rmdir "$volumes/$2/_data"
		mv "$1" "$volumes/$2/$NEW"
		finish_swap "$volumes/$2/_data"
	fi
}

# If a service did not start after a restore, older releases left its newer data in OLD.
rescue_old() {
	local old="$volumes/$1/$OLD"
	local name stack
	has_files "$old" || return 0
	name=$(name_for_old_data "$volumes" "$1")
	stack=$(docker volume inspect --format '{{index .Labels "com.docker.stack.namespace"}}' "$1")
	prepare_aside "$old" "$name" "$stack"
	move_aside "$old" "$name"
	kept="$kept $name"
}

# claim VOLUME GENERATION: in a store, the stack's record says which copy is the newest. A generation that the standby
# lacks would keep its snapshot from counting after a failover.
claim() {
	local file="$volumes/$1/$GENERATION"
	local generation="$2"
	local last
	if [ "$generation" -eq 0 ] || is_in_store "$1"; then
		return 0
	fi
	last=$(cat "$file" 2>/dev/null || true)
	# This computer's clock may be behind that of the one that wrote the last generation.
	if [ "${last:-0}" -ge "$generation" ]; then
		generation=$((last + 2))
	fi
	echo "$generation" >"$file.new"
	flush "$file.new"
	mv "$file.new" "$file"
}

# prepare_commit VOLUME STACK GENERATION NAME: adds the arguments of switch_files to $switches
prepare_commit() {
	local folder="$volumes/$1/_data"
	local name="$4"
	local kind=rollback
	[ -d "$volumes/$1/$NEW" ] || die "nothing was staged for $1"
	refuse_used "$1"
	# Staged files without a record must not keep that of the present ones.
	touch "$volumes/$1/$NEW_IMAGES"
	if ! has_files "$folder"; then
		name=-
		kind=copy
	elif [ "$name" = - ]; then
		name=$(name_for_old_data "$volumes" "$1")
	fi
	if [ "$name" != - ] && ! is_complete "$name"; then
		prepare_aside "$folder" "$name" "$2"
		kept="$kept $name"
	fi
	refuse_used "$1"
	mark_restored "$volumes/$1/$NEW" "$volumes/$1" "$kind"
	switches="$switches $1 $3 $name"
}

# switch_files [VOLUME GENERATION NAME]...
switch_files() {
	local folder
	while [ $# -gt 0 ]; do
		folder=$volumes/$1/_data
		# Without a state, the copy with the newest write counts, and that must not be the one that is set aside.
		if [ "$3" != - ]; then
			touch "$volumes/$1/$NEW"
		fi
		move_aside "$folder" "$3"
		finish_swap "$folder"
		claim "$1" "$2"
		flush "$folder"
		shift 3
	done
}

commit() {
	local switches=''
	local kept=''
	local replaced=''
	local volume
	# The volumes of a service must change together, also if the connection breaks.
	trap '' HUP PIPE
	while [ $# -gt 0 ]; do
		prepare_commit "$1" "$2" "$3" "$4"
		replaced="$replaced $1"
		shift 4
	done
	# shellcheck disable=SC2086 # a list of words
	switch_files $switches
	for volume in $replaced; do
		discard "$volumes/$volume/$PART".*
	done
	echo "$kept"
}

# print_incomplete VOLUME PATH...: prints nothing if none of the paths exists
print_incomplete() {
	local name="$1"
	local written kilobytes
	shift
	written=$(stat -c %Z "$@" 2>/dev/null | unwrap_times | sort -n | tail -n 1)
	[ -n "$written" ] || return 0
	kilobytes=$(du -sk "$@" 2>/dev/null | awk '{ sum += $1 } END { printf "%.0f", sum }')
	echo "$name $kilobytes $written"
}

incomplete() {
	local own
	for own in "$volumes"/*; do
		# Without that folder, NEW has the volume's own files.
		if [ -d "$own/_data" ]; then
			print_incomplete "${own##*/}" "$own/$NEW" "$own/$PART".* "$own/$WAITS" "$own/$OLD"
		else
			print_incomplete "${own##*/}" "$own/$PART".* "$own/$WAITS"
		fi
	done
}

abandon() {
	local own="$volumes/$1"
	local kept=''
	if ! is_sealed "$own/_data"; then
		finish_swap "$own/_data"
		discard "$own/$NEW"
		rm -f "$own/$NEW_IMAGES"
		rescue_old "$1"
	fi
	discard "$own/$PART".*
	rmdir "$own/$OLD" 2>/dev/null || true
	if has_files "$own/_data"; then
		# A service may have started with the volume, and then these files are its newest.
		rm -f "$own/$WAITS"
	elif [ -e "$own/$WAITS" ] && ! is_sealed "$own/_data"; then
		remove_incomplete "$1"
	fi
	echo "$kept"
}

# Docker does not know a volume whose creation was interrupted, and keeps one that a stopped container uses.
remove_incomplete() {
	mkdir -p "$volumes/$1/_data"
	docker volume create "$1" >/dev/null
	docker volume rm "$1" >/dev/null 2>&1 || true
}

main() {
	volumes=$(volumes_folder)
	case $1 in
	room | images | incomplete) "$@" ;;
	abandon)
		kill_duplicate "$2"
		exclusively "$@"
		;;
	*) exclusively "$@" ;;
	esac
}

main "$@"
