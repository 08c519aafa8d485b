# Keeps the lab's earlier backup passwords. Needs $PLACE.
# They stay for good: a destination that was away for a year may still have any of them.
# shellcheck shell=sh

# A generated password waits here, beside the backups, while the phone makes none. Each line has one, in base64.
LEFT_PASSWORDS=/var/lib/cloudlet-copies/passwords

# Prints the files of the earlier passwords. Older releases wrote only the one without a number.
old_password_files() {
	local file
	for file in "$PLACE"/password.old "$PLACE"/password.old.*[0-9]; do
		if [ -s "$file" ] && [ "$(cat "$file")" != "$(cat "$PLACE/password" 2>/dev/null)" ]; then
			echo "$file"
		fi
	done
}

# keep_password PASSWORD
keep_password() {
	local number=1
	while [ -e "$PLACE/password.old.$number" ]; do
		[ "$(cat "$PLACE/password.old.$number")" != "$1" ] || return 0
		number=$((number + 1))
	done
	put_file "$PLACE/password.old.$number" 600 "$1" || true
	# This may be the only record of the password.
	sync
}

# keep_passwords LINES: each line has one password in base64, because a password may have line breaks
keep_passwords() {
	local line
	for line in $1; do
		keep_password "$(printf %s "$line" | base64 -d)"
	done
}

# leave_passwords LINES: writes LEFT_PASSWORDS, if this phone stores any backup
leave_passwords() {
	if [ -n "$(ls -A "${LEFT_PASSWORDS%/*}/volumes" 2>/dev/null)" ]; then
		put_file "$LEFT_PASSWORDS" 600 "$1" || true
		sync
	fi
}

keep_left_passwords() {
	if [ -e "$LEFT_PASSWORDS" ]; then
		keep_passwords "$(cat "$LEFT_PASSWORDS")"
		rm "$LEFT_PASSWORDS"
	fi
}
