# copies_setup.sh install, copies_setup.sh remove; as root. Sets up programs/copies.sh, which copies volumes on schedule,
# and lets the lab's other phones leave their copies here.
# These variables come before this text: SETTINGS, PLACES, COMMANDS, ENVIRONMENT, PASSWORD, KEY, PUBLIC_KEYS,
# KNOWN_HOSTS, COPIES_SCRIPT, VOLUME_SCRIPT. COMMANDS has lines with volume, service and command, between tabs.
# shellcheck shell=sh disable=SC2153
. include/services.sh

PLACE=$HELD/copies
# Outside of $HELD, so that the copies stay when the phone leaves the lab.
KEPT=/var/lib/cloudlet-copies
GUEST=cloudlet-copies

can_copy() { have restic && restic backup --help 2>/dev/null | grep -q -e --stdin-from-command; }

install_restic() {
	can_copy && return
	install_package restic
	can_copy || die "backups need restic 0.17 or newer, and the phone's packages have none; remove cloudlet:backup," \
		"or upgrade the phone"
}

# restic starts ssh to reach an sftp:// place. postmarketOS comes with the SSH server only.
install_ssh() {
	case $PLACES in *' sftp://'*) ;; *) return 0 ;; esac
	have ssh || install_package openssh-client || true
	have ssh || die "copies of volumes need ssh, and the package openssh-client could not be installed;" \
		"check that the phone reaches the internet, or remove cloudlet:backup"
}

# The other phones log in as this user, who may only read and write files, and owns nothing but the copies.
let_copies_in() {
	if ! id -u "$GUEST" >/dev/null 2>&1; then
		if have useradd; then
			useradd --system --no-create-home --home-dir "$KEPT" --shell /bin/sh "$GUEST"
		else
			adduser -S -D -H -h "$KEPT" -s /bin/sh "$GUEST"
		fi
		# No password fits, but unlike a locked user this one may log in with a key.
		echo "$GUEST:*" | chpasswd -e 2>/dev/null
		# The copies of an earlier lab belong to a user with perhaps another number.
		[ ! -d "$KEPT/volumes" ] || chown -R "$GUEST" "$KEPT/volumes"
	fi
	mkdir -p "$KEPT/.ssh" "$KEPT/volumes"
	chmod 755 "$KEPT" "$KEPT/.ssh"
	chown "$GUEST" "$KEPT/volumes"
	chmod 700 "$KEPT/volumes"
	put_file "$KEPT/.ssh/authorized_keys" 644 \
		"$(printf '%s\n' "$PUBLIC_KEYS" | sed 's/^/restrict,command="internal-sftp" /')" || true
}

put() { put_file "$PLACE/$1" 600 "$2" || true; }

put_commands() {
	rm -rf "$PLACE/commands"
	mkdir "$PLACE/commands"
	printf '%s\n' "$COMMANDS" | while IFS="$(printf '\t')" read -r volume service command; do
		[ -z "$volume" ] || printf '%s\n%s\n' "$service" "$command" >"$PLACE/commands/$volume"
	done
}

install() {
	install_restic
	install_ssh
	let_copies_in
	umask 077
	mkdir -p "$PLACE/status"
	if [ -s "$PLACE/password" ] && [ "$(cat "$PLACE/password")" != "$PASSWORD" ]; then
		mv "$PLACE/password" "$PLACE/password.old"
	fi
	put settings "$SETTINGS$ENVIRONMENT"
	put places "$PLACES"
	put password "$PASSWORD"
	put key "$KEY"
	put known_hosts "$KNOWN_HOSTS"
	put copies.sh "$COPIES_SCRIPT"
	put volume.sh "$VOLUME_SCRIPT"
	put_commands
	put_service copies "Copies volumes to other phones" "/bin/sh $PLACE/copies.sh loop" || true
	start_service copies restart >/dev/null
}

remove() {
	remove_service copies
	sh "$PLACE/volume.sh" release 2>/dev/null || true
	rm -rf "$PLACE" "$KEPT/.ssh"
	if id -u "$GUEST" >/dev/null 2>&1; then
		if have userdel; then userdel -f "$GUEST" 2>/dev/null; else deluser "$GUEST"; fi
	fi
	rmdir "$KEPT/volumes" "$KEPT" 2>/dev/null || true
	if [ -d "$KEPT/volumes" ]; then
		chown root "$KEPT/volumes"
		echo "copies of volumes stay in $KEPT/volumes"
	fi
}

main() { "$1"; }

main "$@"
