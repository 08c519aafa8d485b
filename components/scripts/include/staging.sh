# Reads a backup or a moved volume into a folder, and stages that beside the volume. Needs include/volumes.sh and
# include/changes.sh.
# shellcheck shell=sh
. include/discard.sh
. include/attributes.sh

# Where a tar's header has the size of its file, in octal digits.
TAR_SIZE_AT=124
TAR_SIZE_DIGITS=11

# read_archive FOLDER <TAR: reads a tar of any release: a volume's files, or the changes for the files in FOLDER.
# It keeps two lists beside FOLDER meanwhile.
read_archive() {
	local header="$1.header"
	local marked="$1.marked"
	local bytes
	dd bs="$TAR_BLOCK" count=1 iflag=fullblock of="$header" 2>/dev/null || die "the files cannot be unpacked; check the disk"
	if [ "$(head -c $((${#PACKED_STATE} + 1)) "$header" | tr '\000' /)" != "$PACKED_STATE/" ]; then
		cat "$header" - | extract "$1" || exit
		rm "$header"
		return
	fi
	bytes=$((0$(tail -c +$((TAR_SIZE_AT + 1)) "$header" | head -c "$TAR_SIZE_DIGITS" | tr -dc 0-7)))
	dd bs="$TAR_BLOCK" count=$(((bytes + TAR_BLOCK - 1) / TAR_BLOCK)) iflag=fullblock 2>/dev/null | tr -d '\000' >"$marked"
	[ "$(stat -c %s "$marked")" -eq "$bytes" ] || die "the list of the changes is incomplete"
	if [ -n "${ONLY-}" ]; then
		keep_only "$marked"
	fi
	remove_outdated "$1" "$marked" || die "the copy lacks some of its files"
	forget_inheritance "$1" "$marked"
	extract "$1"
	rm "$header" "$marked"
}

# keep_only MARKED: the folder has only the unchanged entries whose path begins with $ONLY, and the folders above them
keep_only() {
	LC_ALL=C ONLY=./$ONLY awk "$ENTRIES"'
	index(path_of($0), ENVIRON["ONLY"]) == 1 { print; next }
	is_folder($2) { sub(/^=/, "+"); print }' "$1" >"$1.only"
	mv "$1.only" "$1"
}

# has_record FOLDER NAME: whether the backup has this file besides the volume's own
has_record() { [ -f "$1/$2" ] && [ ! -L "$1/$2" ]; }

# finish_reading FOLDER IMAGES: after the last read_archive, moves the image record into the file IMAGES, if there is one
finish_reading() {
	local list why
	# Removing a record must not change the folder's time.
	touch -r "$1" "$1.time"
	if has_record "$1" "$PACKED_IMAGES"; then
		cat "$1/$PACKED_IMAGES" >"$2" || exit
		rm "$1/$PACKED_IMAGES"
	fi
	if has_record "$1" "$PACKED_ATTRIBUTES"; then
		list=$(cat "$1/$PACKED_ATTRIBUTES")
		rm "$1/$PACKED_ATTRIBUTES"
		why=$(set_attributes "$1" "$list") || die "the files cannot get their extended attributes: $why"
	fi
	touch -r "$1.time" "$1"
	rm "$1.time"
}

# begin_staging VOLUME STACK: makes the volume if needed, and prints an empty folder beside its files
begin_staging() {
	local folder root
	if ! folder=$(folder_of "$1"); then
		confirm_missing "$1"
		# The mark comes first, so that the empty volume never exists without it.
		root=$(docker info --format '{{.DockerRootDir}}') || die "Docker does not answer"
		mkdir -p "${root:?}/volumes/$1"
		if [ ! -d "$root/volumes/$1/_data" ]; then
			touch "$root/volumes/$1/$WAITS"
		fi
		docker volume create --label "com.docker.stack.namespace=$2" "$1" >/dev/null || exit
		folder=$(folder_of "$1") || exit
	fi
	finish_swap "$folder"
	discard "${folder%/*}/$PART".* "${folder%/*}/$NEW"
	mkdir -m 700 "${folder%/*}/$PART.$$" "${folder%/*}/$PART.$$/files" || exit
	echo "${folder%/*}/$PART.$$/files"
}

# end_staging FOLDER [USER:GROUP MODE]: makes the folder of begin_staging the staged files, for `volume_replace.sh commit`.
# If its backup had no image record, that is in $ENCODED_IMAGES.
end_staging() {
	local beside="${1%/*/*}"
	if [ $# -gt 1 ]; then
		chown "$2" "$1" || exit
		chmod "$3" "$1" || exit
	fi
	printf '%s\n' "${ENCODED_IMAGES-}" | base64 -d >"$beside/$NEW_IMAGES" || exit
	finish_reading "$1" "$beside/$NEW_IMAGES"
	# After a power cut, the folder could otherwise have its new name and empty files.
	flush "$1"
	mv "$1" "$beside/$NEW" || exit
	rmdir "${1%/*}"
}
