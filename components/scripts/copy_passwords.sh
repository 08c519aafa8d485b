# As root. Gives the existing copies the keys of the lab's present password. Passwords travel as lines in base64.
#   known        prints `password PASSWORD` for each password that this phone has, and `volume NAME` for each
#                repository that it has used, or was told to remember
#   remember     adds VOLUME_NAMES to those that `known` prints
#   keep         adds OLD_PASSWORDS and OLD_SEEDS to the earlier passwords, and does as take_keys
#   take_keys    keeps exactly the keys that belong on this phone, if one of the lent passwords is the deployed one
#   forget       deletes the present password
#   leave        keeps OLD_PASSWORDS beside the copies that this phone stores, for the next `copies_setup.sh install`
#   take_back    deletes the lent passwords from those that leave has kept
#   renew URL    changes the password of each repository at that place. Prints `left NAME REASON` if that fails, with
#                - for the whole place, and `foreign NAME` if no password opens a repository. VOLUME_NAMES has the
#                lab's repositories. If IS_OUTSIDE is set, another lab may use the same place, so this changes no
#                other repository, and prints `other NAME` for one that may have a different password
# These variables come before this text: OLD_PASSWORDS for keep and leave; OLD_SEEDS for keep; VOLUME_NAMES for remember
# and renew; IS_OUTSIDE for renew; the lent SEEDS and PASSWORDS, which have only the present one for forget and renew.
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
	keep_seeds "$OLD_SEEDS"
	take_keys
}

take_keys() {
	local seed
	umask 077
	seed=$(present_seed)
	if [ -n "$seed" ]; then
		update_keys "$seed"
	fi
}

need_present_keys() { [ "$(present_seed)" = "$SEEDS" ] || die "it does not have the new password yet"; }

forget() {
	local file
	need_present_keys
	umask 077
	# The password goes last, so that `known` shows an interruption.
	put_file "$PLACE/seeds" 600 "$(kept_seeds | grep -vxF -e "$SEEDS")" || true
	for file in "$PLACE"/password.old* "$PLACE/password"; do
		if [ -s "$file" ] && [ "$(encode "$(cat "$file")")" = "$PASSWORDS" ]; then
			rm "$file"
		fi
	done
}

leave() {
	umask 077
	leave_passwords "$OLD_PASSWORDS"
}

take_back() {
	local others
	[ -e "$LEFT_PASSWORDS" ] || return 0
	umask 077
	others=$(LENT=$PASSWORDS awk 'NF && !index("\n" ENVIRON["LENT"] "\n", "\n" $0 "\n")' "$LEFT_PASSWORDS")
	if [ -n "$others" ]; then
		put_file "$LEFT_PASSWORDS" 600 "$others" || true
	else
		rm "$LEFT_PASSWORDS"
	fi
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
	local other_key=''
	local status=0
	local line
	ask "$1" list keys --no-lock >/dev/null 2>&1 || status=$?
	[ "$status" -ne "$NO_REPOSITORY" ] || return 0
	[ "$status" -eq 0 ] || return 1
	for line in $(other_keys "${1##*/}"); do
		other_key=$(decode "$line")
		status=0
		ask "$1" list keys --no-lock >/dev/null 2>&1 || status=$?
		[ "$status" -eq "$WRONG_PASSWORD" ] || return 1
	done
}

renew_place() {
	local names name why status
	need_present_keys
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
