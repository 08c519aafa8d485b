# stock_image.sh look USER, stock_image.sh set_password USER [FILE]; as root; PASSWORD comes in a line before this text.
# look: prints whether USER has PASSWORD, and whether postmarketOS starts a graphical interface. Changes nothing.
# set_password: gives USER this PASSWORD, after it has saved it in FILE for the owner.
# shellcheck shell=sh
. include/graphical_interface.sh
. include/passwords.sh

# A laptop with Debian may be somebody's desk.
is_graphical_phone() { have apk && [ -n "$(enabled_display_managers)" ]; }

look() {
	printf 'has_password=%s\n' "$(yes_or_no has_password "$1" "$PASSWORD")"
	printf 'is_graphical=%s\n' "$(yes_or_no is_graphical_phone)"
}

set_password() {
	# chpasswd would take a second line for a second user.
	if [ "$(printf '%s' "$PASSWORD" | wc -l)" -gt 0 ]; then
		die "the new password has several lines; choose one with a single line"
	fi
	if [ $# -gt 1 ]; then
		(umask 077 && printf '%s\n' "$PASSWORD" | dd of="$2" conv=fsync 2>/dev/null) ||
			die "cannot save the new PIN in $2, so the public one stays; check that the disk is not full"
	fi
	printf '%s:%s\n' "$1" "$PASSWORD" | chpasswd
}

main() { "$@"; }

main "$@"
