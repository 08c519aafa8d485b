# Reaches the places of copies with restic. copies_setup.sh writes the files that this needs.
# shellcheck shell=sh
. include/old_passwords.sh
. include/backup_keys.sh
. include/changes.sh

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
# restic's exit code if it could not read each file.
INCOMPLETE=3
DAMAGED='a copy there is damaged'
CANNOT_WRITE='it cannot write, because its disk is read-only, damaged or full'
UNOPENABLE="the volume's folder there has a missing or damaged config or key; put a dot before the folder's name to start anew"

# In a call of restic, this file has the repository's present key.
KEY_FILE=/proc/self/fd/6

# Callers set this to open a repository with something else than its present key.
other_key=''
# Callers set this to the size of the volume that they copy.
kilobytes=0

ssh_options() {
	echo "-i $PLACE/key -o UserKnownHostsFile=$PLACE/known_hosts -o StrictHostKeyChecking=$HOST_KEYS" \
		"-o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=15"
}

# supervise <MESSAGES: passes them on, and ends with restic's status. The first line has its process id, and the last one
# that status. restic retries a failed request for 15 minutes, with doubling waits. This ends it at the first wait of 20
# seconds, which it announces within a minute.
supervise() {
	local status=1
	local line pid
	read -r pid || return
	while IFS= read -r line; do
		case $line in
		'status '[0-9]*)
			status=${line#* }
			continue
			;;
		*'retrying after '[2-9][0-9].* | *'retrying after '[0-9]m[0-9]*) kill -9 "$pid" 2>/dev/null || true ;;
		esac
		printf '%s\n' "$line"
	done
	return "$status"
}

# ask REPOSITORY ARGUMENT...: restic, with the repository's key and our SSH key. If $reads_volume is set, it follows no
# link in the present folder. Keys go through pipes, because a lent one must not reach the disk.
ask() {
	local repository="$1"
	local status=0
	local limit key
	key=$(present_key "${1##*/}")
	shift
	case $1 in
	backup | copy | forget | dump | restore) limit=$((TRANSFER_SECONDS + kilobytes / SLOWEST_KB_PER_SECOND)) ;;
	*) limit=$QUESTION_SECONDS ;;
	esac
	# With few small packs under way, restic needs little memory, and reads steadily.
	set -- restic --quiet --retry-lock 30s --repo "$repository" --password-file /proc/self/fd/0 \
		--pack-size 4 -o sftp.connections=2 -o s3.connections=2 \
		--cache-dir "$PLACE/cache" -o "sftp.args=$(ssh_options)" "$@"
	if have nice; then
		set -- nice -n 10 "$@"
	fi
	# restic takes more memory with each core. After SIGTERM, it would still wait for a server that hangs.
	# shellcheck disable=SC2016 # the inner shell expands it
	set -- env TZ=UTC GOMAXPROCS=2 timeout -s KILL "$limit" sh -c 'echo $$ >&2; exec "$@"' sh "$@"
	{
		{
			printf '%s\n' "${other_key:-$key}" | ${reads_volume:+without_links} "$@" 2>&1 >&5 5>&- 6<<-END || status=$?
				$key
			END
			printf '\nstatus %s\n' "$status"
		} | supervise >&2
	} 5>&1
}

# ask_silently REPOSITORY ARGUMENT...: as ask, but sets $status and $messages
ask_silently() {
	status=0
	{ messages=$(ask "$@" 2>&1 >&4 4>&-) || status=$?; } 4>&1
}

# ask_with_any_password REPOSITORY ARGUMENT...: as ask, for reading. It does not change the password, which a lock or a
# full disk would prevent.
ask_with_any_password() {
	local other_key=''
	local line messages status
	ask_silently "$@"
	if [ "$status" -eq "$WRONG_PASSWORD" ]; then
		# Another phone may change the password meanwhile, so the present one is also the last.
		for line in $(other_keys "${1##*/}") ''; do
			other_key=$(decode "$line")
			ask_silently "$@"
			[ "$status" -eq "$WRONG_PASSWORD" ] || break
		done
	fi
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
	echo "$DAMAGED; delete the file snapshots/$id* in that volume's folder there"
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

# reason STATUS [REPOSITORY] <MESSAGES: why restic failed, in one line
reason() {
	local messages unloaded words
	# ssh ends its lines with CR LF.
	messages=$(tr -d '\r' | without_stack_trace)
	# volume.sh names the cause, and restic's own lines about its exit status would hide that.
	if contains "$messages" 'the command that copies' && contains "$messages" 'command failed'; then
		printf '%s\n' "$messages" | sed -n 's/^subprocess [^ ]*: //p' | tail -n 2 | tr '\n' ' ' | grep . && return
	fi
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
	"$WRONG_PASSWORD":*)
		if [ -n "${2-}" ] && lacks_key "${2##*/}"; then
			echo "$PHONE lacks the key of this volume"
		else
			echo "the password is wrong, because its copies have another one"
		fi
		;;
	*'sftp: no space left'*) echo "its disk is full" ;;
	# SFTP has one code for most errors.
	*SSH_FX_FAILURE*) echo "$CANNOT_WRITE" ;;
	*'returned error'*'permission denied'*) echo "it does not let $PHONE read or write the volume's folder" ;;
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
	"$KILLED":*'returned error'*) printf '%s\n' "${words# }" ;;
	"$KILLED":*) echo "restic took too long, or was killed" ;;
	*) printf '%s\n' "${words# }" ;;
	esac
}

# attempt REPOSITORY ARGUMENT...: as ask; if it fails, prints the reason
attempt() {
	local status=0
	local messages
	messages=$(ask "$@" 2>&1 >/dev/null) || status=$?
	[ "$status" -ne 0 ] || return 0
	if [ "$status" -eq "$INCOMPLETE" ] && [ -n "${reads_volume-}" ]; then
		messages=$(printf '%s\n' "$messages" | grep -iEv "^$|$CHANGED_MEANWHILE|changed type|at least one source file") || return 0
	fi
	printf '%s\n' "$messages" | reason "$status" "$1"
	return "$status"
}

# replace_keys REPOSITORY: replaces the keys that $other_key opens, and may then fail with $WRONG_PASSWORD.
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
		attempt "$1" key passwd --new-password-file "$KEY_FILE" || return
	done
}

# renew REPOSITORY: replaces each key that one of the other keys opens. If it fails, it prints the reason.
renew() {
	local other_key line why status
	for line in $(other_keys "${1##*/}"); do
		other_key=$(decode "$line")
		status=0
		why=$(replace_keys "$1") || status=$?
		if [ "$status" -ne 0 ] && [ "$status" -ne "$WRONG_PASSWORD" ]; then
			echo "$why"
			return "$status"
		fi
	done
	other_key=''
	attempt "$1" unlock
}

# parse_snapshots REPOSITORY <JSON: prints a line for each backup: time, phone, user:group, mode, snapshot, repository,
# bytes, files, Unix time, the two numbers of its origin, machine, order, fingerprint, pass, moment, and the volumes of
# that moment with + between them. An unknown value is -.
# A backup with a pass has two snapshots, CHANGES+FIRST_PASS. One alone is no backup. If $with_unused is set, such a
# snapshot gets a line `unused SNAPSHOT`.
# Phones have no jq, so this splits restic's JSON at its quotes: a value is two fields after its key.
parse_snapshots() {
	tr '{' '\n' | REPOSITORY=$1 awk -F '"' -v with_unused="${with_unused-}" '
	# Days in a row get numbers in a row. The years begin in March here, so that a leap day is their last day.
	function day_number(year, month, day) {
		return int(365.25 * (year - (month + 0 < 3))) + int(30.6 * ((month + 9) % 12) + 0.5) + day
	}
	function unix_time(text, part, days) {
		split(text, part, /[-T:.Z]/)
		days = day_number(part[1], part[2], part[3]) - day_number(1970, 1, 1)
		return sprintf("%.0f", ((days * 24 + part[4]) * 60 + part[5]) * 60 + part[6])
	}
	function tag(name, otherwise) { return name in tags ? tags[name] : otherwise }
	function read_tags(at, is_last) {
		owner = $at
		mode = $(at + 2)
		for (; at < NF && !is_last; at += 2) {
			tags[substr($at, 1, index($at, "=") - 1)] = substr($at, index($at, "=") + 1)
			is_last = $(at + 1) != ","
		}
	}
	function note(id, origin) {
		if ("first-pass" in tags) first_passes[tags["first-pass"]] = first_passes[tags["first-pass"]] " " id
		if (owner !~ /^[0-9]+:[0-9]+$/) return
		origin = tag("origin", "")
		if (!sub(/-/, " ", origin)) origin = "- 0"
		ids[++count] = id
		passes[count] = tag("pass", "-")
		starts[count] = time " " phone " " owner " " mode
		ends[count] = ENVIRON["REPOSITORY"] " " tag("bytes", bytes) " " tag("files", "-") " " unix_time(time) " " \
			origin " " tag("machine", "-") " " tag("order", unix_time(time)) " " tag("fingerprint", "-") " " \
			passes[count] " " tag("moment", "-") " " tag("with", "-")
	}
	{
		for (i = 2; i < NF; i++) {
			is_key = $(i + 1) ~ /^:/
			if (!is_key) continue
			if ($i == "time") {
				time = $(i + 2)
				owner = ""
				bytes = 0
				split("", tags)
			}
			if ($i == "hostname") phone = $(i + 2)
			if ($i == "tags") read_tags(i + 2)
			if ($i == "total_bytes_processed") {
				bytes = $(i + 1)
				gsub(/[^0-9]/, "", bytes)
			}
			if ($i == "id") note($(i + 2))
		}
	}
	END {
		for (n = 1; n <= count; n++) {
			if (passes[n] == "-") {
				print starts[n], ids[n], ends[n]
			} else if (passes[n] in first_passes) {
				split(first_passes[passes[n]], found, " ")
				is_used[passes[n]]
				print starts[n], ids[n] "+" found[1], ends[n]
			} else if (with_unused) {
				print "unused", ids[n]
			}
		}
		if (with_unused) for (pass in first_passes) if (!(pass in is_used)) print "unused" first_passes[pass]
	}'
}

# in_order [-r] <SNAPSHOTS: sorts the copies as they were made, with `unread` last. Any clock may be wrong, so each copy
# has an order: its Unix time, or more if it must exceed that of an existing copy (a Lamport timestamp).
in_order() { awk 'NF { print ($1 == "unread" ? $1 : sprintf("%012.0f", $13)), $0 }' | sort "$@" | cut -d ' ' -f 2-; }

# each_snapshot REPOSITORY: prints the JSON of the snapshots one by one, and restic's messages about damaged ones
each_snapshot() {
	local ids id answer
	ids=$(ask_with_any_password "$1" list snapshots --no-lock 2>/dev/null) || return
	for id in $ids; do
		if ! answer=$(ask_with_any_password "$1" snapshots --no-lock --json "$id" 2>&1); then
			damage "$answer" >/dev/null || return
		fi
		printf '%s\n' "$answer"
	done
}

# snapshots REPOSITORY [PHONE]: prints its copies, the newest first. If some cannot be read, also `unread REASON`.
snapshots() {
	local status=0
	local answer readable
	# A phone that died may have left a lock.
	answer=$(ask_with_any_password "$1" snapshots --no-lock --json 2>&1) || status=$?
	[ "$status" -ne "$NO_REPOSITORY" ] || return 0
	if [ "$status" -ne 0 ]; then
		echo "unread $(printf '%s\n' "$answer" | reason "$status" "$1")"
		# restic 0.20 lists nothing if one snapshot is damaged.
		if ! damage "$answer" >/dev/null || ! readable=$(each_snapshot "$1"); then
			return 0
		fi
		answer=$readable
	elif contains "$answer" Ignoring || contains "$answer" 'could not load snapshots'; then
		# Earlier versions skip a snapshot that they cannot load, and end with 0.
		echo "unread $(damage "$answer" || echo "$DAMAGED")"
	fi
	printf '%s\n' "$answer" | parse_snapshots "$1" | awk -v phone="${2-}" 'phone == "" || $2 == phone' | in_order -r
}
