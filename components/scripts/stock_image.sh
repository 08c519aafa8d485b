# stock_image.sh look|set_password USER, as root; PASSWORD comes in a line before this text.
# look: prints whether USER has PASSWORD, and whether postmarketOS starts a graphical interface. Changes nothing.
# set_password: gives USER this PASSWORD.
# shellcheck shell=sh
. include/graphical_interface.sh

# PAM's own helper knows each kind of hash.
has_password() { printf '%s\000' "$PASSWORD" | unix_chkpwd "$1" nonull; }

# A laptop with Debian may be somebody's desk.
is_graphical_phone() { have apk && [ -n "$(enabled_display_managers)" ]; }

look() {
	printf 'has_password=%s\n' "$(yes_or_no has_password "$1")"
	printf 'is_graphical=%s\n' "$(yes_or_no is_graphical_phone)"
}

set_password() {
	# chpasswd would take a second line for a second user.
	if [ "$(printf '%s' "$PASSWORD" | wc -l)" -gt 0 ]; then
		die "the new password has several lines; choose one with a single line"
	fi
	printf '%s:%s\n' "$1" "$PASSWORD" | chpasswd
}

main() { "$@"; }

main "$@"
