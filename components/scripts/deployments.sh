# deployments.sh read|write, as root.
# Prints this phone's copy of the lab's record of deployments, or replaces it with $RECORD.
# shellcheck shell=sh

FILE=$CLOUDLET_DIR/deployments

write_record() {
	# A phone that is in no lab gets no record, because nothing would remove it.
	[ -d "$CLOUDLET_DIR" ] || die "the phone is in no lab"
	make_room
	umask 077
	trap 'rm -f "$FILE.$$"' EXIT
	printf '%s\n' "${RECORD:?}" >"$FILE.$$"
	mv "$FILE.$$" "$FILE"
}

main() {
	case $1 in
	read) [ ! -e "$FILE" ] || cat "$FILE" ;;
	write) write_record ;;
	esac
}

main "$@"
