# admission.sh look|change USER cable|anywhere, admission.sh confirm|roll_back FOLDER; as root.
# Decides who may log in over SSH: with which keys, and from where with a password.
# look prints what differs. change makes it so, and prints a FOLDER with the old files. The phone puts these
# back by itself, unless `confirm` comes in time.
# These variables come before this text: KEYS has the wanted lines of authorized_keys; ONLY is yes if the keys
# of earlier first contacts must go, too; ROLL_BACK is this script, for the phone's timer.
# shellcheck shell=sh disable=SC2153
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

wanted_settings() { [ "$passwords" != cable ] || cable_only; }

settings_differ() { [ "$(cat "$SSHD_FILE" 2>/dev/null)" != "$(wanted_settings)" ]; }

# sort_keys lines|report. Our lines end in `cloudlet`, or in `cloudlet:ADMIN`. A key that must go also goes
# from the owner's lines, because pmbootstrap copies the key of whoever flashed the phone.
sort_keys() {
	KEYS=$KEYS awk -v only="$ONLY" -v show="$1" '
		function key_of(line) { return match(line, /[ \t]AAAA[A-Za-z0-9+\/=]+/) ? substr(line, RSTART + 1, RLENGTH - 1) : "" }
		function report(text) { if (show == "report") print text }
		function write(line) { if (show == "lines") print line }
		BEGIN {
			count = split(ENVIRON["KEYS"], wanted, "\n")
			for (n = 1; n <= count; n++) { is_wanted[wanted[n]] = 1; stays[key_of(wanted[n])] = 1 }
		}
		{ lines[NR] = $0 }
		/^[ \t]*#/ { next }
		{ keys[NR] = key_of($0); names[NR] = $NF }
		NF == 3 && ($3 ~ /^cloudlet:/ || ($3 == "cloudlet" && only == "yes")) {
			ours[NR] = 1
			if (!(keys[NR] in stays)) goes[keys[NR]] = 1
		}
		END {
			for (n = 1; n <= NR; n++) {
				if (keys[n] != "" && (keys[n] in goes)) { if (n in ours) report("removed=" names[n]); continue }
				if ((n in ours) && !(lines[n] in is_wanted)) continue
				if (keys[n] != "" && !(keys[n] in stays)) report("unlisted=" (names[n] == keys[n] ? "" : names[n]))
				there[lines[n]] = 1
				write(lines[n])
			}
			for (n = 1; n <= count; n++) if (!(wanted[n] in there)) write(wanted[n])
		}' "$keys"
}

keys_differ() { [ "$(sort_keys lines)" != "$(cat "$keys")" ]; }

# The folder of a change that nobody has confirmed.
unconfirmed() { find "$HELD" -maxdepth 1 -name 'admission.*' 2>/dev/null || true; }

read_arguments() {
	passwords=$2
	home=$(getent passwd "$1" 2>/dev/null | cut -d: -f6)
	[ -n "$home" ] || home=$(awk -F: -v user="$1" '$1 == user { print $6 }' /etc/passwd)
	keys=$home/.ssh/authorized_keys
	[ -f "$keys" ] || die "$keys is missing, so cloudlet cannot decide which keys log in"
}

look() {
	read_arguments "$@"
	if settings_differ; then echo differs=passwords; fi
	if keys_differ; then echo differs=keys; fi
	if [ -n "$(unconfirmed)" ]; then echo differs=unconfirmed; fi
	sort_keys report
}

# replace FILE <TEXT: in one step, with the file's owner and mode. A full disk leaves the old file.
replace() { cp -p "$1" "$1.new" && cat >"$1.new" && sync_file "$1.new" && mv "$1.new" "$1"; }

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

stop_timer() {
	if booted_with_systemd; then
		systemctl stop --no-block "cloudlet-admission.${1##*.}.service" 2>/dev/null || true
	elif read -r timer <"$1/pid" && grep -qsa "admission.${1##*.}" "/proc/$timer/cmdline"; then
		kill -TERM "-$timer" 2>/dev/null || true
	fi 2>/dev/null
}

# take FOLDER: only one of the timer and cloudlet gets it. Sets $taken.
take() {
	taken=$HELD/taken.${1##*.}
	mv "$1" "$taken" 2>/dev/null
}

confirm() {
	take "$1" || die "the phone has rolled back the change of logins, because cloudlet took too long; try again"
	stop_timer "$taken"
	rm -r "$taken"
}

roll_back() {
	take "$1" || return 0
	[ ! -e "$taken/keys" ] || replace "$(cat "$taken/place")" <"$taken/keys"
	if [ -e "$taken/settings" ]; then
		if [ -s "$taken/settings" ]; then mv "$taken/settings" "$SSHD_FILE"; else rm -f "$SSHD_FILE"; fi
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
	read_arguments "$@"
	# If cloudlet is killed, this script still runs to its end, unless systemd kills it with the login.
	trap '' HUP PIPE
	# The key has just logged in, so an interrupted change did no harm. But sshd may not know of it.
	interrupted=$(unconfirmed)
	for earlier in $interrupted; do (confirm "$earlier") || true; done
	mkdir -p "$HELD"
	folder=$(mktemp -d "$HELD/admission.XXXXXX")
	start_timer
	if keys_differ; then
		printf '%s\n' "$keys" >"$folder/place"
		sort_keys lines >"$folder/wanted"
		cp "$keys" "$folder/old" && mv "$folder/old" "$folder/keys"
		replace "$keys" <"$folder/wanted" || give_up "cannot write $keys"
	fi
	if settings_differ || [ -n "$interrupted" ]; then change_settings; fi
	printf '%s\n' "$folder"
}

main() { "$@"; }

main "$@"
