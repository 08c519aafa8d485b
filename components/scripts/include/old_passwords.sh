# Keeps the lab's earlier backup passwords beside the present one. Needs $PLACE.
# None is ever deleted: a destination that was away for a year may still have any of them.
# shellcheck shell=sh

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
