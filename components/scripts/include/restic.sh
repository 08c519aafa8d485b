# Reaches the places of copies with restic. copies_setup.sh writes the files that this needs.
# shellcheck shell=sh
. include/old_passwords.sh

PLACE=$CLOUDLET_DIR/copies
# A phone that has stopped making copies can still report those that it keeps.
if [ -e "$PLACE/settings" ]; then
	# shellcheck source=/dev/null
	. "$PLACE/settings"
fi
# The time for a call of restic that moves no data, and for one that does. The latter also gets the time that its
# data needs at the slowest speed.
QUESTION_SECONDS=120
TRANSFER_SECONDS=1800
SLOWEST_KB_PER_SECOND=50
# restic's exit codes, and that of a process after SIGKILL.
NO_REPOSITORY=10
LOCKED=11
WRONG_PASSWORD=12
KILLED=137
UNOPENABLE="the volume's folder there has a missing or damaged config or key; put a dot before the folder's name to start anew"

password_file=$PLACE/password
# Callers set this to the size of the volume that they copy.
kilobytes=0

ssh_options() {
	echo "-i $PLACE/key -o UserKnownHostsFile=$PLACE/known_hosts -o StrictHostKeyChecking=$HOST_KEYS" \
		"-o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=15"
}

# ask REPOSITORY ARGUMENT...: restic, with our password and our SSH key
ask() {
	local repository="$1"
	local limit
	shift
	case $1 in
	backup | copy | forget | dump) limit=$((TRANSFER_SECONDS + kilobytes / SLOWEST_KB_PER_SECOND)) ;;
	*) limit=$QUESTION_SECONDS ;;
	esac
	# With few small packs under way, restic reads steadily, so that volume.sh can see when a copy hangs.
	set -- restic --quiet --retry-lock 30s --repo "$repository" --password-file "$password_file" \
		--pack-size 4 -o sftp.connections=2 -o s3.connections=2 \
		--cache-dir "$PLACE/cache" -o "sftp.args=$(ssh_options)" "$@"
	if have nice; then
		set -- nice -n 10 "$@"
	fi
	# restic takes more memory with each core. After SIGTERM, it would still wait for a server that hangs.
	TZ=UTC GOMAXPROCS=2 timeout -s KILL "$limit" "$@" </dev/null
}

# ask_with_any_password REPOSITORY ARGUMENT...: as ask, for reading. It does not change the password, which a lock or a
# full disk would prevent.
ask_with_any_password() {
	local password_file messages status
	# Another phone may change the password meanwhile, so the present one is also the last.
	for password_file in "$PLACE/password" $(old_password_files) "$PLACE/password"; do
		status=0
		{ messages=$(ask "$@" 2>&1 >&4 4>&-) || status=$?; } 4>&1
		[ "$status" -eq "$WRONG_PASSWORD" ] || break
	done
	if [ -n "$messages" ]; then
		printf '%s\n' "$messages" >&2
	fi
	return "$status"
}

# refusal MESSAGES: prints why the server refuses this phone; fails if it does not
refusal() {
	case $1 in
	*'Host key verification failed'*)
		echo "its host key has changed; if you replaced that machine, delete its line in $PLACE/known_hosts on $PHONE"
		;;
	*'Permission denied ('*) echo "it refuses the SSH key of $PHONE" ;;
	*'bucket does not exist'*) echo "its bucket does not exist; make the bucket, or correct backup.to" ;;
	*'signature we calculated'* | *[Kk]'ey '[Ii][Dd]' you provided'* | *'Access Denied'*)
		echo "it refuses the login; check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY under secrets"
		;;
	*) return 1 ;;
	esac
}

# damage MESSAGES: names the file of a damaged snapshot; fails if there is none. restic also "fails to load" a good
# snapshot when the connection breaks, and nobody must delete that one.
damage() {
	local id
	id=$(printf '%s\n' "$1" | grep -E 'invalid data returned|ciphertext verification failed|too short' |
		sed -n 's/.*failed to load snapshot \([0-9a-f][0-9a-f]*\).*/\1/p' | head -n 1)
	[ -n "$id" ] || return 1
	echo "a copy there is damaged; delete the file snapshots/$id* in that volume's folder there"
}

# is_unopenable MESSAGES: whether a repository's config or key is missing or damaged. A wrong password has other words.
is_unopenable() {
	printf '%s\n' "$1" | grep -qE -e 'repository already contains keys' -e 'config or key .* is damaged' \
		-e 'config file has zero size' -e 'config cannot be loaded: .*too short' -e 'Fatal: .*<key/.*invalid data returned'
}

# without_stack_trace <MESSAGES: each frame is a line with a function, and an indented one with its file
without_stack_trace() {
	awk '/^\t.*\.(go|s):[0-9]+$/ { held = ""; next } held != "" { print held } { held = $0 } END { print held }'
}

# reason STATUS <MESSAGES: why restic failed, in one line
reason() {
	local messages unloaded words
	# ssh ends its lines with CR LF.
	messages=$(tr -d '\r' | without_stack_trace)
	if [ "$1" -ne "$LOCKED" ] && [ "$1" -ne "$WRONG_PASSWORD" ] && refusal "$messages"; then
		return
	fi
	if is_unopenable "$messages"; then
		echo "$UNOPENABLE"
		return
	fi
	# Some commands only warn of a snapshot, and fail for a different reason.
	unloaded=$(printf '%s\n' "$messages" | grep -v '^Ignoring' | grep 'failed to load snapshot') || true
	if damage "$unloaded"; then
		return
	fi
	words=$(printf '%s\n' "${unloaded:-$messages}" | grep -v '^ *$' | tail -n 2 | tr '\n\t' '  ')
	case $1:$words in
	"$LOCKED":*) echo "its copies are locked; the lock of a phone that died ends after 30 minutes" ;;
	# restic tries a bucket again and again, until its time is over.
	"$KILLED":*'dial tcp'*) echo "it does not answer" ;;
	"$KILLED":*) echo "restic took too long, or was killed" ;;
	"$WRONG_PASSWORD":*) echo "the password is wrong, because its copies have another one" ;;
	*SSH_FX_FAILURE* | *'sftp: no space left'*) echo "its disk is full" ;;
	*'no space left'* | *'No space left'*) echo "the disk of $PHONE is full" ;;
	*'Connection refused'* | *'No route to host'* | *' unreachable'* | *'timed out'*) echo "it does not answer" ;;
	*'unable to start the sftp session'*)
		# restic often ends before it has passed on the words of ssh. Only a server outside of the lab may lack our key.
		if [ "$HOST_KEYS" = yes ]; then
			echo "it does not answer"
		else
			echo "it does not answer, or refuses the SSH key of $PHONE"
		fi
		;;
	*'connection lost'* | *'ssh command exited'*) echo "the connection broke" ;;
	*) printf '%s\n' "${words# }" ;;
	esac
}

# attempt REPOSITORY ARGUMENT...: as ask; if it fails, prints the reason
attempt() {
	local status=0
	local messages
	messages=$(ask "$@" 2>&1 >/dev/null) || status=$?
	[ "$status" -ne 0 ] || return 0
	printf '%s\n' "$messages" | reason "$status"
	return "$status"
}

# replace_keys REPOSITORY: replaces the keys that $password_file opens, and may then fail with $WRONG_PASSWORD.
# restic replaces one key at a time, and an interrupted or simultaneous change leaves a password with two.
replace_keys() {
	local status=0
	local keys
	# A phone that died may have left a lock.
	attempt "$1" unlock || return
	keys=$(ask "$1" list keys --no-lock 2>&1) || status=$?
	if [ "$status" -ne 0 ]; then
		printf '%s\n' "$keys" | reason "$status"
		return "$status"
	fi
	for _ in $(printf '%s\n' "$keys" | grep -xE '[0-9a-f]{64}'); do
		attempt "$1" key passwd --new-password-file "$PLACE/password" || return
	done
}

# renew REPOSITORY: replaces each key that an earlier password opens. If it fails, it prints the reason.
renew() {
	local password_file why status
	for password_file in $(old_password_files); do
		status=0
		why=$(replace_keys "$1") || status=$?
		if [ "$status" -ne 0 ] && [ "$status" -ne "$WRONG_PASSWORD" ]; then
			echo "$why"
			return "$status"
		fi
	done
	password_file=$PLACE/password
	attempt "$1" unlock
}

# parse_snapshots REPOSITORY <JSON: prints a line for each copy: time, phone, user:group, mode, snapshot, repository,
# bytes, files, Unix time, the two numbers of its origin, machine, order, fingerprint. Older releases wrote fewer tags.
# Phones have no jq, so this splits restic's JSON at its quotes: a value is two fields after its key.
parse_snapshots() {
	tr '{' '\n' | REPOSITORY=$1 awk -F '"' '
	# Days in a row get numbers in a row. The years begin in March here, so that a leap day is their last day.
	function day_number(year, month, day) {
		return int(365.25 * (year - (month + 0 < 3))) + int(30.6 * ((month + 9) % 12) + 0.5) + day
	}
	function unix_time(text, part, days) {
		split(text, part, /[-T:.Z]/)
		days = day_number(part[1], part[2], part[3]) - day_number(1970, 1, 1)
		return sprintf("%.0f", ((days * 24 + part[4]) * 60 + part[5]) * 60 + part[6])
	}
	{
		for (i = 2; i < NF; i++) {
			is_key = $(i + 1) ~ /^:/
			if (!is_key) continue
			if ($i == "time") {
				time = $(i + 2)
				owner = ""
				bytes = 0
				files = machine = fingerprint = "-"
				order = unix_time(time)
				origin = "- 0"
			}
			if ($i == "hostname") phone = $(i + 2)
			if ($i == "tags") {
				owner = $(i + 2)
				mode = $(i + 4)
				if ($(i + 6) ~ /^files=/) files = substr($(i + 6), 7)
				if ($(i + 8) ~ /^origin=/) {
					origin = substr($(i + 8), 8)
					sub(/-/, " ", origin)
					machine = substr($(i + 10), 9)
				}
				if ($(i + 12) ~ /^order=/) {
					order = substr($(i + 12), 7)
					fingerprint = substr($(i + 14), 13)
				}
			}
			if ($i == "total_bytes_processed") {
				bytes = $(i + 1)
				gsub(/[^0-9]/, "", bytes)
			}
			if ($i == "id" && owner ~ /^[0-9]+:[0-9]+$/)
				print time, phone, owner, mode, $(i + 2), ENVIRON["REPOSITORY"], bytes, files, unix_time(time), origin, machine,
					order, fingerprint
		}
	}'
}

# in_order [-r] <SNAPSHOTS: sorts the copies as they were made, with `unread` last. Any clock may be wrong, so each copy
# has an order: its Unix time, or more if it must exceed that of an existing copy (a Lamport timestamp).
in_order() { awk 'NF { print ($1 == "unread" ? $1 : sprintf("%012.0f", $13)), $0 }' | sort "$@" | cut -d ' ' -f 2-; }

# snapshots REPOSITORY [PHONE]: prints its copies, the newest first. If some cannot be read, also `unread REASON`.
snapshots() {
	local status=0
	local answer
	# A phone that died may have left a lock.
	answer=$(ask_with_any_password "$1" snapshots --no-lock --json ${2:+--host "$2"} 2>&1) || status=$?
	case $status in
	0) ;;
	"$NO_REPOSITORY") return 0 ;;
	*)
		echo "unread $(printf '%s\n' "$answer" | reason "$status")"
		return
		;;
	esac
	# restic skips a snapshot that it cannot load, and ends with 0.
	case $answer in
	*Ignoring* | *'could not load snapshots'*) echo "unread $(damage "$answer" || echo 'a copy there is damaged')" ;;
	esac
	printf '%s\n' "$answer" | parse_snapshots "$1" | in_order -r
}
