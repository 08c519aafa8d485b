# admission.sh look|change USER cable|anywhere, admission.sh confirm|roll_back FOLDER; as root.
# Decides who may log in over SSH: with which keys, and from where with a password.
# look prints what differs. change makes it so, and prints a FOLDER with the old files. The phone puts these
# back by itself, unless `confirm` comes in time.
# These variables come before this text: KEYS has the wanted lines of authorized_keys, or is empty if the keys
# stay as they are; ONLY is yes if the keys of earlier first contacts must go, too; ROLL_BACK is this script, for
# the phone's timer.
# shellcheck shell=sh
. include/passwords.sh
. include/sshd.sh

CONFIRM_SECONDS=120
WAY_OUT='To keep passwords over the wifi, set ssh.allowPasswords to anywhere'

# The users whose passwords open the phone, one in a line. An earlier user of the lab keeps its root rule, and
# anybody can become the image's user while that has the public PIN. Other users keep their logins.
guarded_users() {
	{
		printf '%s\n' root "$user"
		sed -n 's/^Match User \([^ ]*\)$/\1/p' "$SSHD_FILE" 2>/dev/null | tr , '\n'
		if [ "$user" != user ] && has_password user 147147 >/dev/null 2>&1; then
			echo user
		fi
	} | sort -u
}

# `PasswordAuthentication no` would not be enough: postmarketOS also asks for the password through PAM.
# Linux answers for the cable's address on the wifi, too, so the other side must also be on the cable.
# The second Match is for IPv6, where the address names its interface. The first Match that fits counts.
cable_only() {
	local users
	users=$(printf '%s' "$guarded" | tr '\n' ,)
	cat <<-END
		# Made by cloudlet: passwords of these users over the USB cable only.
		Match User $users LocalAddress 172.16.42.1 Address 172.16.42.0/24,!172.16.42.1
		AuthenticationMethods any
		Match User $users Address fe80::*%usb0
		AuthenticationMethods any
		Match User $users
		AuthenticationMethods publickey
	END
}

# The rule of releases up to 0.10.0. It stays, because an upgrade must not open the logins of other users.
cable_only_for_all() {
	cat <<-'END'
		# Made by cloudlet: passwords over the USB cable only.
		AuthenticationMethods publickey
		Match LocalAddress 172.16.42.1 Address 172.16.42.0/24,!172.16.42.1
		AuthenticationMethods any
		Match Address fe80::*%usb0
		AuthenticationMethods any
	END
}

wanted_settings() {
	[ "$passwords" = cable ] || return 0
	if [ "$(cat "$SSHD_FILE" 2>/dev/null)" = "$(cable_only_for_all)" ]; then
		cable_only_for_all
	else
		cable_only
	fi
}

# The owner's settings may have a Match for the phone's own network. The first address stands for all others.
sample_addresses() {
	echo 192.0.2.1
	ip -4 -o address show 2>/dev/null | awk '$2 !~ /^(lo$|usb|docker|br-)/ { sub(/\/.*/, "", $4); print $4 }'
}

# settings_for USER ADDRESS: what sshd would do with this login. With PAM, Alpine's sshd has a different name.
settings_for() {
	"$(command -v sshd.pam || command -v sshd || echo sshd)" -T -C "user=$1,host=wifi,addr=$2,laddr=$2,lport=22" 2>&1
}

# takes_only_keys SETTINGS: an sshd that ignores our file may still refuse passwords.
takes_only_keys() {
	printf '%s\n' "$1" | grep -qix 'authenticationmethods publickey' ||
		[ "$(printf '%s\n' "$1" | grep -ciE '^(password|kbdinteractive)authentication no$')" = 2 ]
}

# Prints why a password may still log in over the wifi, or nothing.
rule_problem() {
	local address name said
	[ "$passwords" = cable ] || return 0
	for address in $(sample_addresses); do
		for name in $guarded; do
			if ! said=$(settings_for "$name" "$address"); then
				echo "sshd refuses its settings, so they stay as they were: $said"
				return
			elif ! takes_only_keys "$said"; then
				echo "sshd does not obey $SSHD_FILE, and would take the password of $name over the wifi;" \
					"write \`Include ${SSHD_FILE%/*}/*.conf\` into the first line of ${SSHD_FILE%.d/*} on the" \
					"phone, and remove other AuthenticationMethods"
				return
			fi
		done
	done
}

settings_differ() { [ "$(cat "$SSHD_FILE" 2>/dev/null)" != "$(wanted_settings)" ] || [ -n "$(rule_problem)" ]; }

# sort_keys lines|report: prints the new lines of authorized_keys, or `removed=NAME` for each key that goes and
# `unlisted=NAME` for each foreign key that stays. Our lines end in `cloudlet`, or in `cloudlet:ADMIN`. A key that must
# go also goes from the owner's lines, because pmbootstrap copies the key of whoever flashed the phone.
sort_keys() {
	KEYS=$KEYS awk -v only="$ONLY" -v show="$1" '
		function key_of(line) { return match(line, /[ \t]AAAA[A-Za-z0-9+\/=]+/) ? substr(line, RSTART + 1, RLENGTH - 1) : "" }
		function report(text) { if (show == "report") print text }
		function write(line) { if (show == "lines") print line }
		BEGIN {
			count = split(ENVIRON["KEYS"], wanted, "\n")
			for (n = 1; n <= count; n++) {
				is_wanted[wanted[n]] = 1
				stays[key_of(wanted[n])] = 1
			}
		}
		{ lines[NR] = $0 }
		/^[ \t]*#/ { next }
		{
			keys[NR] = key_of($0)
			names[NR] = $NF
		}
		NF == 3 && ($3 ~ /^cloudlet:/ || ($3 == "cloudlet" && only == "yes")) {
			ours[NR] = 1
			if (!(keys[NR] in stays)) goes[keys[NR]] = 1
		}
		END {
			for (n = 1; n <= NR; n++) {
				if (keys[n] != "" && (keys[n] in goes)) {
					if (n in ours) report("removed=" names[n])
					continue
				}
				if ((n in ours) && !(lines[n] in is_wanted)) continue
				if (keys[n] != "" && !(keys[n] in stays)) report("unlisted=" (names[n] == keys[n] ? "" : names[n]))
				there[lines[n]] = 1
				write(lines[n])
			}
			for (n = 1; n <= count; n++) if (!(wanted[n] in there)) write(wanted[n])
		}' "$keys_file"
}

keys_differ() { [ -n "$KEYS" ] && [ "$(sort_keys lines)" != "$(cat "$keys_file")" ]; }

# The folder of a change that nobody has confirmed.
unconfirmed() { find "$CLOUDLET_DIR" -maxdepth 1 -name 'admission.*' 2>/dev/null || true; }

# read_arguments USER cable|anywhere: sets $user, $passwords, $guarded and $keys_file
read_arguments() {
	local home
	user=$1
	passwords=$2
	guarded=$(guarded_users)
	home=$(getent passwd "$1" 2>/dev/null | cut -d: -f6)
	if [ -z "$home" ]; then
		home=$(awk -F: -v user="$1" '$1 == user { print $6 }' /etc/passwd)
	fi
	keys_file=$home/.ssh/authorized_keys
	[ -z "$KEYS" ] || [ -f "$keys_file" ] || die "$keys_file is missing, so cloudlet cannot decide which keys log in"
}

look() {
	read_arguments "$@"
	if settings_differ; then
		echo differs=passwords
	fi
	if keys_differ; then
		echo differs=keys
	fi
	if [ -n "$(unconfirmed)" ]; then
		echo differs=unconfirmed
	fi
	if [ -n "$KEYS" ]; then
		sort_keys report
	fi
}

# replace FILE <TEXT: in one step, with the file's owner and mode. A full disk leaves the old file.
replace() {
	cp -p "$1" "$1.new" || return
	cat >"$1.new" || return
	sync_file "$1.new"
	mv "$1.new" "$1"
}

# After a power cut, a renamed file may be empty if its data was not on the disk yet.
sync_file() { dd if=/dev/null of="$1" conv=notrunc,fsync 2>/dev/null || true; }

start_timer() {
	printf '%s\n' "$ROLL_BACK" >"$folder/script"
	set -- sh -c "sleep $CONFIRM_SECONDS; [ ! -d $folder ] || exec sh $folder/script roll_back $folder"
	if booted_with_systemd; then
		# postmarketOS's logind kills what a login leaves running.
		systemd-run --quiet --collect --unit="cloudlet-${folder##*/}" "$@"
	else
		setsid "$@" </dev/null >/dev/null 2>&1 &
		echo $! >"$folder/pid"
	fi
}

# stop_timer FOLDER
stop_timer() {
	local timer
	if booted_with_systemd; then
		systemctl stop --no-block "cloudlet-admission.${1##*.}.service" 2>/dev/null || true
	elif read -r timer <"$1/pid" && grep -qsa "admission.${1##*.}" "/proc/$timer/cmdline"; then
		kill -TERM "-$timer" 2>/dev/null || true
	fi 2>/dev/null
}

# take FOLDER: renames it, and sets $taken to its new name. If the timer and `confirm` both try, only one succeeds.
take() {
	taken=$CLOUDLET_DIR/taken.${1##*.}
	mv "$1" "$taken" 2>/dev/null
}

confirm() {
	take "$1" || die "the phone has rolled back the change of logins, because cloudlet took too long; try again"
	stop_timer "$taken"
	rm -r "$taken"
}

roll_back() {
	take "$1" || return 0
	if [ -e "$taken/keys" ]; then
		replace "$(cat "$taken/place")" <"$taken/keys"
	fi
	if [ -e "$taken/settings" ]; then
		if [ -s "$taken/settings" ]; then
			mv "$taken/settings" "$SSHD_FILE"
		else
			rm -f "$SSHD_FILE"
		fi
		sshd_reload || true
	fi
	rm -r "$taken"
}

give_up() {
	roll_back "$folder"
	die "$*"
}

change_settings() {
	local problem
	cat "$SSHD_FILE" >"$folder/settings" 2>/dev/null || true
	if [ "$passwords" = cable ]; then
		put_file "$SSHD_FILE" 644 "$(wanted_settings)" || true
		problem=$(rule_problem)
		[ -z "$problem" ] || give_up "ssh.allowPasswords: $problem. $WAY_OUT"
	else
		rm -f "$SSHD_FILE"
	fi
	sshd_reload || give_up "ssh.allowPasswords: the service sshd did not read its settings again, so they stay as they were"
}

change() {
	local interrupted earlier
	read_arguments "$@"
	# If cloudlet is killed, this script still runs to its end, unless systemd kills it with the login.
	trap '' HUP PIPE
	# The key has just logged in, so an interrupted change did no harm. But sshd may not know of it.
	interrupted=$(unconfirmed)
	for earlier in $interrupted; do
		(confirm "$earlier") || true
	done
	mkdir -p "$CLOUDLET_DIR"
	# Global: start_timer, change_settings and give_up use it.
	folder=$(mktemp -d "$CLOUDLET_DIR/admission.XXXXXX")
	start_timer
	if keys_differ; then
		printf '%s\n' "$keys_file" >"$folder/place"
		sort_keys lines >"$folder/wanted"
		# In two steps, so that the timer never restores half a file.
		cp "$keys_file" "$folder/old" || give_up "cannot save $keys_file, so it stays; check that the disk is not full"
		mv "$folder/old" "$folder/keys"
		replace "$keys_file" <"$folder/wanted" || give_up "cannot write $keys_file"
	fi
	if settings_differ || [ -n "$interrupted" ]; then
		change_settings
	fi
	printf '%s\n' "$folder"
}

main() { "$@"; }

main "$@"
