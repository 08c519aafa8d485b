# As root. The phone's side of components/storage/folders. The files gather in IMPORT beside the volume's own, where no
# container sees them, until volume_replace.sh gives them to the volume.
#   volume_import.sh facts VOLUME... prints a line for each: its state (imported, filled, begun, empty, or closed if it
#                                    is not served); the checksum of LIST; whether it has KEEP; the word in RESTORED;
#                                    the time of its import; whether an import without a record is untouched; and
#                                    its record
#   volume_import.sh list VOLUME     begins or resumes. Prints the journal, the folders and the other files, with a NUL
#                                    after each name, and two between these parts
#   volume_import.sh prune VOLUME    deletes NAMES, which are in base64 with a NUL after each. STAMPS is the new journal
#   volume_import.sh put VOLUME      reads a tar with `files`. Its last file is `batch`, with lines for the journal
#   volume_import.sh own_links VOLUME USER:GROUP
#                                    gives NAMES this owner; BusyBox's tar leaves links to root
#   volume_import.sh finish VOLUME   stages the files, with RECORD as their record
#   volume_import.sh mark VOLUME ROLE KEEP
#                                    marks the volume for the role import or mirror. KEEP is yes to stop its filler
# shellcheck shell=sh
. include/volumes.sh
. include/discard.sh
. include/mirrors.sh

# A name is bytes, and need not be UTF-8.
export LC_ALL=C
# With this name, `volumes` lists it as an incomplete copy, and each replacement of the volume's contents deletes it.
IMPORT=$PART.import
# Older releases know only this mark, and drop the role when they write the volume's record.
IMPORTED=cloudlet.imported

state() {
	local entries
	finish_swap "$own/_data"
	if [ ! -d "$own/_data" ]; then
		echo closed
		return
	fi
	entries=$(ls -A "$own/_data") || die "cannot read $own; check the phone's disk"
	if [ -e "$own/$IMPORTED" ]; then
		echo imported
	elif [ -n "$entries" ]; then
		echo filled
	elif [ -d "$own/$IMPORT" ]; then
		echo begun
	else
		echo empty
	fi
}

is_untouched() { [ -z "$(find "$own/_data/" -newer "$own/$IMPORTED" | head -n 1)" ]; }

print_facts() {
	local listed=-
	local record=''
	local imported=0
	local untouched=no
	local restore=''
	local contents
	contents=$(state)
	if [ -f "$own/_data/$LIST" ] && [ ! -L "$own/_data/$LIST" ]; then
		# A filler writes the same lines in a different order.
		listed=$(sort -u "$own/_data/$LIST" | sha256sum)
	fi
	if [ -e "$own/$IMAGES" ]; then
		record=$(head -n 1 "$own/$IMAGES")
	fi
	if [ "$contents" = imported ]; then
		imported=$(stat -c %Y "$own/$IMPORTED")
	fi
	if [ -e "$own/$RESTORED" ]; then
		restore=$(cat "$own/$RESTORED")
	elif [ -s "$own/_data/$KEEP" ]; then
		restore=rollback
	fi
	if [ "$contents" = imported ] && ! contains "$record" '"folder":'; then
		untouched=$(yes_or_no is_untouched)
	fi
	printf '%s\n' "$contents ${listed%% *} $(yes_or_no test -e "$own/_data/$KEEP") ${restore:--} $imported $untouched $record"
}

facts() {
	local volume
	for volume; do
		own=$(docker_root '')/volumes/$volume
		# Docker's command takes a second on a phone, so it is asked only about an unusual place.
		if [ ! -d "$own" ]; then
			find_volume "$volume" || true
		fi
		print_facts
	done
}

find_volume() {
	local folder
	if ! folder=$(folder_of "$1"); then
		confirm_missing "$1"
		return 1
	fi
	own=${folder%/*}
}

enter_import() {
	cd "$own/$IMPORT" 2>/dev/null || die "a different command has removed the files that were copied so far"
}

list() {
	if [ -d "$own/$IMPORT" ] && [ ! -d "$own/$IMPORT/files" ] && [ -d "$own/$NEW" ]; then
		mv "$own/$NEW" "$own/$IMPORT/files"
	fi
	mkdir -p "$own/$IMPORT/files"
	enter_import
	chmod 700 .
	touch journal
	cat journal
	printf '\000\000'
	find files -type d -print0
	printf '\000'
	find files ! -type d -print0
}

flush_import() { sync -f . 2>/dev/null || sync; }

prune() {
	enter_import
	printf '%s\n' "$STAMPS" >journal
	flush_import
	printf '%s' "$NAMES" | base64 -d | xargs -0 -r rm -rf
}

put() {
	enter_import
	rm -f batch
	# tar also succeeds if the connection breaks between two files.
	if ! tar --numeric-owner -xpf - || [ ! -e batch ]; then
		die "the files cannot be unpacked; check that the phone's disk is not full"
	fi
	# tar may end before the zeros that follow the last file, and their sender would fail.
	cat >/dev/null
	# After a power cut, the journal must not name content that never reached the disk.
	flush_import
	cat batch >>journal
}

own_links() {
	enter_import
	printf '%s' "$NAMES" | base64 -d | xargs -0 -r chown -h "$2"
}

finish() {
	enter_import
	discard "$own/$NEW"
	printf '%s\n' "${RECORD:?}" >"$own/$NEW_IMAGES"
	flush_import
	mv files "$own/$NEW"
}

mark() {
	if [ "$2" = mirror ]; then
		rm -f "$own/$IMPORTED"
	elif [ ! -e "$own/$IMPORTED" ]; then
		rm -f "$own/_data/$LIST"
		touch "$own/$IMPORTED"
	fi
	if [ "$3" = yes ]; then
		# A rename follows no link that a container has put there.
		: >"$own/$KEEP"
		mv -T "$own/$KEEP" "$own/_data/$KEEP"
	else
		rm -f "$own/_data/$KEEP"
	fi
	sync "$own/_data"
}

main() {
	if [ "$1" != facts ]; then
		find_volume "$2" || die "the volume $2 is not here"
	fi
	"$@"
}

main "$@"
