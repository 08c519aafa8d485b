# admission.sh look|change USER cable|anywhere, admission.sh confirm|roll_back FOLDER; as root.
# Decides who may log in over SSH: with which keys, and from where with a password.
# look prints what differs. change makes it so, and prints a FOLDER with the old files. The phone puts these
# back by itself, unless `confirm` comes in time.
# These variables come before this text: KEYS has the wanted lines of authorized_keys; ONLY is yes if the keys
# of earlier first contacts must go, too; ROLL_BACK is this script, for the phone's timer.
# shellcheck shell=sh
. include/sshd.sh

CONFIRM_SECONDS=120

# `PasswordAuthentication no` would not be enough: postmarketOS also asks for the password through PAM.
# Linux answers for the cable's address on the wifi, too, so the other side must also be on the cable.
# The second Match is for IPv6, where the address names its interface.
cable_only() {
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
	if [ "$passwords" = cable ]; then
		cable_only
	fi
}

settings_differ() { [ "$(cat "$SSHD_FILE" 2>/dev/null)" != "$(wanted_settings)" ]; }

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

keys_differ() { [ "$(sort_keys lines)" != "$(cat "$keys_file")" ]; }

# The folder of a change that nobody has confirmed.
unconfirmed() { find "$CLOUDLET_DIR" -maxdepth 1 -name 'admission.*' 2>/dev/null || true; }

# read_arguments USER cable|anywhere: sets $passwords and $keys_file
read_arguments() {
	local home
	passwords=$2
	home=$(getent passwd "$1" 2>/dev/null | cut -d: -f6)
	if [ -z "$home" ]; then
		home=$(awk -F: -v user="$1" '$1 == user { print $6 }' /etc/passwd)
	fi
	keys_file=$home/.ssh/authorized_keys
	[ -f "$keys_file" ] || die "$keys_file is missing, so cloudlet cannot decide which keys log in"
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
	sort_keys report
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

# What sshd would do with a login over the wifi. With PAM, Alpine's sshd has a different name.
settings_on_wifi() {
	"$(command -v sshd.pam || command -v sshd || echo sshd)" -T -C user=nobody,host=wifi,addr=192.0.2.2,laddr=192.0.2.1 2>&1
}

change_settings() {
	local said
	cat "$SSHD_FILE" >"$folder/settings" 2>/dev/null || true
	if [ "$passwords" = cable ]; then
		put_file "$SSHD_FILE" 644 "$(cable_only)" || true
		said=$(settings_on_wifi) || give_up "ssh.allowPasswords: sshd refuses its settings, so they stay as they were: $said"
		printf '%s\n' "$said" | grep -qix 'authenticationmethods publickey' ||
			give_up "ssh.allowPasswords: sshd does not obey $SSHD_FILE; write \`Include ${SSHD_FILE%/*}/*.conf\`" \
				"into the first line of ${SSHD_FILE%.d/*} on the phone, and remove other AuthenticationMethods"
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
