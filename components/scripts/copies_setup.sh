# copies_setup.sh install|state|remove, as root. Sets up programs/copies.sh, which copies volumes on schedule,
# and lets the lab's other phones leave their copies here.
# These variables come before this text: PHONE, SETTINGS, PLACES, DECLARED, EXPECTED, COMMANDS, ENVIRONMENT, PASSWORD, SEED,
# IS_GENERATED, OLD_PASSWORDS, OLD_SEEDS, KEY, PUBLIC_KEYS, KNOWN_HOSTS, PEERS, COPIES_SCRIPT, VOLUME_SCRIPT. COMMANDS has
# lines with volume, service and command, between tabs.
# shellcheck shell=sh
. include/services.sh
. include/faults.sh
. include/old_passwords.sh
. include/backup_keys.sh

PLACE=$CLOUDLET_DIR/copies
# Outside of $CLOUDLET_DIR, so that the copies stay when the phone leaves the lab.
KEPT=/var/lib/cloudlet-copies
GUEST=cloudlet-copies
# This file is there while the service may still run with older files.
RESTART_DUE=$PLACE/restart-due

can_copy() { have restic && restic backup --help 2>/dev/null | grep -q -e --stdin-from-command; }

install_restic() {
	if can_copy; then
		return 0
	fi
	# A lab gets backups without asking for them, so each failure says how to do without.
	(install_package restic) || die "the scheduled backups need restic. To deploy without them, write cloudlet:backup: false"
	can_copy || die "backups need restic 0.17 or newer, and the phone's packages have none; upgrade the phone," \
		"or write cloudlet:backup: false"
}

# restic starts ssh to reach an sftp:// place, and phones with the volumes of one stack agree on a moment through it.
# shellcheck disable=SC2153 # PLACES and PEERS come before this text
needs_ssh() { [ -n "$PEERS" ] || printf '%s\n' "$PLACES" | grep -qF ' sftp://'; }

# postmarketOS comes with the SSH server only.
install_ssh() {
	needs_ssh || return 0
	if ! have ssh; then
		(install_package openssh-client) || true
	fi
	have ssh || die "copies of volumes need ssh, and the package openssh-client could not be installed;" \
		"check that the phone reaches the internet, or write cloudlet:backup: false"
}

guest_keys() { printf '%s\n' "$PUBLIC_KEYS" | sed 's/^/restrict,command="internal-sftp" /'; }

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
		if [ -d "$KEPT/volumes" ]; then
			chown -R "$GUEST" "$KEPT/volumes"
		fi
	fi
	mkdir -p "$KEPT/.ssh" "$KEPT/volumes"
	chmod 755 "$KEPT" "$KEPT/.ssh"
	chown "$GUEST" "$KEPT/volumes"
	chmod 700 "$KEPT/volumes"
	put_file "$KEPT/.ssh/authorized_keys" 644 "$(guest_keys)" || true
}

# each_file COMMAND: calls COMMAND FILE TEXT for the files after whose change the service restarts
each_file() {
	"$1" "$PLACE/settings" "$SETTINGS$ENVIRONMENT"
	"$1" "$PLACE/places" "$PLACES"
	"$1" "$PLACE/copies.sh" "$COPIES_SCRIPT"
	"$1" "$PLACE/volume.sh" "$VOLUME_SCRIPT"
}

# each_command COMMAND: calls COMMAND FILE TEXT for each volume that a command copies
each_command() {
	local volume service command
	printf '%s\n' "$COMMANDS" | while IFS="$(printf '\t')" read -r volume service command; do
		if [ -n "$volume" ]; then
			"$1" "$PLACE/commands/$volume" "$(printf '%s\n%s' "$service" "$command")"
		fi
	done
}

put() { put_file "$1" 600 "$2" || true; }

put_for_restart() {
	if [ -n "$(file_fault "$1" "$2")" ]; then
		touch "$RESTART_DUE"
		put "$1" "$2"
	fi
}

# shellcheck disable=SC2153 # SEED comes before this text
common_key_fault() { file_fault "$PLACE/keys/$COMMON" "$(derive_key "$COMMON" "$SEED")"; }

# If the phone has the present password from an older release, that stays until `copy_passwords.sh forget`.
install_keys() {
	keep_passwords "$OLD_PASSWORDS"
	keep_seeds "$OLD_SEEDS"
	keep_left_passwords
	if [ -s "$PLACE/password" ] && [ -n "$(file_fault "$PLACE/password" "$PASSWORD")" ]; then
		keep_password "$(cat "$PLACE/password")"
		rm "$PLACE/password"
	fi
	if [ -n "$IS_GENERATED" ]; then
		put "$PLACE/password" "$PASSWORD"
		keep_seeds "$SEED"
	fi
	if [ -n "$(common_key_fault)" ]; then
		touch "$PLACE/new-keys" "$RESTART_DUE"
	fi
	put "$PLACE/expected" "$EXPECTED"
	update_keys "$SEED"
}

keys_fault() {
	local needed name
	common_key_fault
	if [ -n "$IS_GENERATED" ]; then
		file_fault "$PLACE/password" "$PASSWORD"
	fi
	file_fault "$PLACE/expected" "$EXPECTED"
	needed=$(echo "$EXPECTED" && cut -d ' ' -f 2 "$PLACE/in_use" 2>/dev/null) || true
	for name in $(own_repositories | sort -u); do
		if printf '%s\n' "$needed" | grep -qxF -e "$name" && [ "$(own_key "$name")" != "$(derive_key "$name" "$SEED")" ]; then
			echo "the key for the backups of $name is missing"
		fi
	done
}

install() {
	install_restic
	install_ssh
	need_gnu_tar
	let_copies_in
	umask 077
	mkdir -p "$PLACE/status"
	install_keys
	# This forgets the keys that ssh has learnt from servers outside of the lab.
	if [ -n "$(file_fault "$PLACE/places" "$PLACES")$(known_hosts_fault)" ]; then
		put "$PLACE/known_hosts" "$KNOWN_HOSTS"
		# A new or replaced place has no backups.
		rm -rf "$PLACE/due"
		cp -R "$PLACE/status" "$PLACE/due"
	fi
	each_file put_for_restart
	# Each copy reads these anew, and a restart would end a copy that is under way.
	put "$PLACE/declared" "$DECLARED"
	put "$PLACE/key" "$KEY"
	put "$PLACE/peers" "$PEERS"
	rm -rf "$PLACE/commands"
	mkdir "$PLACE/commands"
	each_command put
	if put_service copies "Copies volumes to other phones" "/bin/sh $PLACE/copies.sh loop"; then
		touch "$RESTART_DUE"
	fi
	if [ -e "$RESTART_DUE" ]; then
		start_service copies restart >/dev/null
		rm "$RESTART_DUE"
	else
		start_service copies >/dev/null
	fi
}

# ssh adds the key of a server outside of the lab, so the file may have more lines.
known_hosts_fault() {
	local line
	printf '%s\n' "$KNOWN_HOSTS" | while read -r line; do
		if [ -n "$line" ] && ! grep -qsxF -e "$line" "$PLACE/known_hosts"; then
			echo "$PLACE/known_hosts lacks the key of ${line%% *}"
		fi
	done
}

# Prints what is wrong, or nothing.
state() {
	service_fault copies
	command_fault restic
	if needs_ssh; then
		command_fault ssh
	fi
	if ! id -u "$GUEST" >/dev/null 2>&1; then
		echo "the user $GUEST is missing"
	fi
	if [ ! -d "$KEPT/volumes" ]; then
		echo "$KEPT/volumes is missing"
	fi
	file_fault "$KEPT/.ssh/authorized_keys" "$(guest_keys)"
	each_file file_fault
	keys_fault
	each_command file_fault
	if [ -n "$DECLARED" ]; then
		file_fault "$PLACE/declared" "$DECLARED"
	fi
	# One key has many texts, because its format has a random number.
	file_fault "$PLACE/key"
	file_fault "$PLACE/peers" "$PEERS"
	known_hosts_fault
}

remove() {
	remove_service copies
	sh "$PLACE/volume.sh" release 2>/dev/null || true
	rm -rf "$PLACE" "$KEPT/.ssh" /run/cloudlet-meetings
	if id -u "$GUEST" >/dev/null 2>&1; then
		if have userdel; then
			userdel -f "$GUEST" 2>/dev/null
		else
			deluser "$GUEST"
		fi
	fi
	rmdir "$KEPT/volumes" "$KEPT" 2>/dev/null || true
	if [ -d "$KEPT/volumes" ]; then
		chown root "$KEPT/volumes"
		echo "copies of volumes stay in $KEPT/volumes"
	fi
}

main() { "$1"; }

main "$@"
