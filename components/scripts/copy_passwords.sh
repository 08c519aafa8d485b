# As root. Gives the existing copies the lab's present password. Passwords travel as lines in base64.
#   known        prints `password PASSWORD` for each password that this phone has, and `volume NAME` for each
#                repository that it has used, or was told to remember
#   remember     adds VOLUME_NAMES to those that `known` prints
#   keep         adds OLD_PASSWORDS to the earlier passwords
#   leave        keeps OLD_PASSWORDS beside the copies that this phone stores, for the next `copies_setup.sh install`
#   renew URL    changes the password of each repository at that place. Prints `left NAME REASON` if that fails, with
#                - for the whole place, and `foreign NAME` if no password opens a repository. VOLUME_NAMES has the
#                lab's repositories. If IS_OUTSIDE is set, another lab may use the same place, so this changes no
#                other repository, and prints `other NAME` for one that may have a different password
# These variables come before this text: OLD_PASSWORDS for keep and leave; VOLUME_NAMES for remember and renew; PASSWORD
# and IS_OUTSIDE for renew.
# shellcheck shell=sh
. include/restic.sh
. include/sftp.sh

known() {
	local file
	for file in "$PLACE/password" $(old_password_files); do
		if [ -s "$file" ]; then
			echo "password $(base64 <"$file" | tr -d '\n')"
		fi
	done
	for file in "$PLACE"/status/* "$PLACE"/compared/*; do
		if [ -e "$file" ]; then
			echo "volume ${file##*/}"
		fi
	done
	if [ -e "$PLACE/declared" ]; then
		awk 'NF { print "volume", $2 }' "$PLACE/declared"
	fi
	if [ -e "$PLACE/remembered" ]; then
		awk '{ for (i = 1; i <= NF; i++) print "volume", $i }' "$PLACE/remembered"
	fi
}

remember() {
	local earlier
	mkdir -p "$CLOUDLET_DIR"
	umask 077
	mkdir -p "$PLACE"
	earlier=$(cat "$PLACE/remembered" 2>/dev/null) || true
	put_file "$PLACE/remembered" 600 "$(echo "$earlier $VOLUME_NAMES" | tr -s ' ' '\n' | sort -u)" || true
}

keep() {
	umask 077
	keep_passwords "$OLD_PASSWORDS"
}

leave() {
	umask 077
	leave_passwords "$OLD_PASSWORDS"
}

# repositories URL: prints their names, or fails and prints the reason
repositories() {
	local answer
	if ! can_browse "$1"; then
		echo "$VOLUME_NAMES"
	elif answer=$(browse "$1" 'ls -1'); then
		printf '%s\n' "$answer" | grep -xE '[A-Za-z0-9][A-Za-z0-9_.@-]*' || true
	elif ! is_missing_folder "$answer"; then
		printf '%s\n' "$answer" | reason 1
		return 1
	fi
}

# ensure_renewed REPOSITORY: if it fails, prints the reason
ensure_renewed() {
	local status=0
	local answer
	answer=$(ask "$1" list keys --no-lock 2>&1) || status=$?
	case $status in
	"$NO_REPOSITORY") ;;
	"$WRONG_PASSWORD") renew "$1" ;;
	0)
		# An interrupted change leaves the old key beside the new one.
		if [ "$(printf '%s\n' "$answer" | grep -cxE '[0-9a-f]{64}')" -gt 1 ]; then
			renew "$1"
		fi
		;;
	*)
		printf '%s\n' "$answer" | reason "$status"
		return "$status"
		;;
	esac
}

# needs_no_change REPOSITORY: whether it is none, or the present password opens it and no earlier one does. It only reads.
needs_no_change() {
	local password_file="$PLACE/password"
	local status=0
	ask "$1" list keys --no-lock >/dev/null 2>&1 || status=$?
	[ "$status" -ne "$NO_REPOSITORY" ] || return 0
	[ "$status" -eq 0 ] || return 1
	for password_file in $(old_password_files); do
		status=0
		ask "$1" list keys --no-lock >/dev/null 2>&1 || status=$?
		[ "$status" -eq "$WRONG_PASSWORD" ] || return 1
	done
}

renew_place() {
	local names name why status
	[ "$(cat "$PLACE/password" 2>/dev/null)" = "$(printf %s "$PASSWORD")" ] || die "it does not have the new password yet"
	if ! names=$(repositories "$1"); then
		echo "left - $names"
		return
	fi
	for name in $names; do
		if [ -n "$IS_OUTSIDE" ] && ! contains " $VOLUME_NAMES " " $name "; then
			if ! needs_no_change "$1/$name"; then
				echo "other $name"
			fi
			continue
		fi
		status=0
		# programs/copies.sh opens repositories under the same lock.
		why=$({ flock 9 && ensure_renewed "$1/$name"; } 9<"$PLACE") || status=$?
		case $status in
		0) ;;
		"$WRONG_PASSWORD") echo "foreign $name" ;;
		"$KILLED")
			# Each further repository would take as long.
			echo "left - $why"
			return
			;;
		*) echo "left $name $why" ;;
		esac
	done
}

main() {
	case $1 in
	renew) renew_place "$2" ;;
	*) "$1" ;;
	esac
}

main "$@"
