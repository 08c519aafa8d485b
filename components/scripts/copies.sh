# As root, on each phone of a lab with cloudlet:backup. Stays on the phone, so that volumes are copied while
# no computer is on. copies_setup.sh writes the files that it reads.
#   copies.sh loop             copies each volume that is in use here whenever that is due
#   copies.sh now              copies all of them now
#   copies.sh report           prints what the phone knows about copies, for `make status`
#   copies.sh newest NAME [PHONE]
#                              prints the newest copy, a line for each place that has it: time, phone, user:group,
#                              mode, snapshot, repository. NAME is the volume's, with @PHONE for a service that runs
#                              on every phone. The second PHONE, here and below, asks for the newest copy that this
#                              phone made. Prints nothing only if there surely is no copy: if it finds none and
#                              cannot read a place, it fails
#   copies.sh list NAME [PHONE]
#                              prints all copies, the newest first: as newest does, and then bytes and files. Before
#                              them, it prints `unread PLACE: REASON` for each place that it cannot read
#   copies.sh check NAME       unpacks the newest copy of each place beside the volume, counts its files and
#                              deletes them
#   copies.sh bring NAME STACK [PHONE [TIME]]
#                              makes the newest copy the volume's content, or the copy with this TIME of list.
#                              Containers that run keep the old files, until they are restarted; then
#                              `volume.sh clean` deletes these
# shellcheck shell=sh disable=SC2153

PLACE=$HELD/copies
KEPT=/var/lib/cloudlet-copies/volumes
# After a failure, the next try comes sooner than the next copy.
RETRY=900
# Seconds for a call of restic that moves no data, and for one that does. The latter gets a second more for
# each SLOWEST kilobytes.
QUESTION=120
TRANSFER=1800
SLOWEST=50
# Beyond the newest copies, so many stay for days, for weeks, for months, and for times when the volume shrank.
OLDER=3

secret=$PLACE/password
kilobytes=0

# ask REPOSITORY ARGUMENT...: restic, with our password and our SSH key
ask() {
	repository=$1
	shift
	case $1 in
	backup | copy | forget | dump) limit=$((TRANSFER + kilobytes / SLOWEST)) ;;
	*) limit=$QUESTION ;;
	esac
	# With few small packs under way, restic reads steadily, so that volume.sh can see when a copy hangs.
	set -- restic --quiet --retry-lock 30s --repo "$repository" --password-file "$secret" \
		--pack-size 4 -o sftp.connections=2 -o s3.connections=2 \
		--cache-dir "$PLACE/cache" -o "sftp.args=-i $PLACE/key -o UserKnownHostsFile=$PLACE/known_hosts \
-o StrictHostKeyChecking=$HOST_KEYS -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=15" "$@"
	if have nice; then set -- nice -n 10 "$@"; fi
	# restic takes more memory with each core. After SIGTERM, it would still wait for a server that hangs.
	TZ=UTC GOMAXPROCS=2 timeout -s KILL "$limit" "$@" </dev/null
}

# reason STATUS <MESSAGES: why restic failed, in one line
reason() {
	words=$(grep -v '^ *$' | tail -n 2 | tr '\n\t' '  ')
	case $1:$words in
	11:*) echo "its copies are locked; the lock of a phone that died ends after 30 minutes" ;;
	137:*) echo "restic took too long, or was killed" ;;
	12:*) echo "the password is wrong, because its copies have another one" ;;
	*SSH_FX_FAILURE* | *'sftp: no space left'*) echo "its disk is full" ;;
	*'no space left'* | *'No space left'*) echo "the disk of $PHONE is full" ;;
	*'Connection refused'* | *'No route to host'* | *'timed out'* | *'unable to start the sftp session'*)
		echo "it does not answer" ;;
	*'connection lost'* | *'ssh command exited'*) echo "the connection broke" ;;
	*) printf '%s\n' "${words# }" ;;
	esac
}

# attempt REPOSITORY ARGUMENT...: as ask; if it fails, prints the reason
attempt() {
	status=0
	messages=$(ask "$@" 2>&1 >/dev/null) || status=$?
	[ "$status" -ne 0 ] || return 0
	printf '%s\n' "$messages" | reason "$status"
	return "$status"
}

# renew REPOSITORY: gives it the lab's new password, if it still has the one before
renew() {
	[ -s "$PLACE/password.old" ] || return 1
	(
		secret=$PLACE/password.old
		attempt "$1" key passwd --new-password-file "$PLACE/password" >/dev/null
	)
}

# open_repository REPOSITORY [OTHER]: makes it if needed, so that OTHER's data can be copied into it
open_repository() {
	status=0
	# A phone that died meanwhile may have left a lock.
	why=$(attempt "$1" unlock) || status=$?
	case $status in
	0) ;;
	10)
		if [ -n "${2-}" ]; then
			attempt "$1" init --from-repo "$2" --from-password-file "$PLACE/password" --copy-chunker-params
		else
			attempt "$1" init
		fi
		;;
	*)
		if [ "$status" -eq 12 ] && renew "$1"; then return; fi
		echo "$why"
		return 1
		;;
	esac
}

# users_of VOLUME: the running containers that use it. If a service has a command that copies the volume,
# only that service's.
users_of() {
	if [ -s "$PLACE/commands/$1" ]; then
		docker ps -q --filter "label=com.docker.swarm.service.name=$(head -n 1 "$PLACE/commands/$1")"
	else
		docker ps -q --filter "volume=$1"
	fi
}

release() { sh "$PLACE/volume.sh" release >/dev/null || true; }

# copy VOLUME FOLDER REPOSITORY: a new copy of the volume's files
copy() {
	COMMAND=$(sed 1d "$PLACE/commands/$1" 2>/dev/null || true)
	export COMMAND
	tags=$(stat -c '%u:%g,%a' "$2"),files=$(find "$2" -type f -size +0 2>/dev/null | wc -l)
	copied=0
	# shellcheck disable=SC2046
	attempt "$3" backup --host "$PHONE" --tag "$tags" --stdin-filename files.tar \
		--stdin-from-command -- sh "$PLACE/volume.sh" take "$1" $(users_of "$1") || copied=$?
	release
	return "$copied"
}

# snapshots REPOSITORY [PHONE]: its copies, as list prints them. If some cannot be read, also `unread REASON`.
snapshots() {
	status=0
	# A phone that died may have left a lock.
	answer=$(ask "$1" snapshots --no-lock --json ${2:+--host "$2"} 2>&1) || status=$?
	case $status in
	0) ;;
	10) return 0 ;;
	*)
		if [ "$status" -eq 12 ] && renew "$1"; then
			snapshots "$@"
		else
			echo "unread $(printf '%s\n' "$answer" | reason "$status")"
		fi
		return
		;;
	esac
	# restic skips a snapshot that it cannot load, and ends with 0.
	case $answer in *Ignoring* | *'could not load snapshots'*) echo "unread a copy there is damaged" ;; esac
	printf '%s\n' "$answer" | tr '{' '\n' | REPOSITORY=$1 awk -F '"' '{
		for (i = 2; i < NF; i++) {
			if ($(i + 1) !~ /^:/) continue
			if ($i == "time") { time = $(i + 2); owner = ""; bytes = 0; files = "-" }
			if ($i == "hostname") phone = $(i + 2)
			if ($i == "tags") { owner = $(i + 2); mode = $(i + 4); if ($(i + 6) ~ /^files=/) files = substr($(i + 6), 7) }
			if ($i == "total_bytes_processed") { bytes = $(i + 1); gsub(/[^0-9]/, "", bytes) }
			if ($i == "id" && owner ~ /^[0-9]+:[0-9]+$/)
				print time, phone, owner, mode, $(i + 2), ENVIRON["REPOSITORY"], bytes, files
		}
	}' | sort -r
}

# sift <COPIES: prints `forget SNAPSHOT` for each copy that need not stay, and `shrank BEFORE AFTER` with the times
# of two copies if this phone's volume lost half of its bytes or files between them, and is still that small.
# Nobody can see here whether a database is damaged, so the first copies of some days, weeks and months stay.
sift() {
	grep -v '^unread ' | sort -k 2,2 -k 1,1r | awk -v keep="$KEEP" -v older="$OLDER" -v own="$PHONE" '
	function is_half(new, old) {
		return 2 * bytes[new] < bytes[old] + 0 || (files[new] != "-" && 2 * files[new] < files[old] + 0)
	}
	function period(kind, name) {
		if (($2, kind, name) in first || ++periods[$2, kind] <= older) first[$2, kind, name] = NR
	}
	NF {
		time[NR] = $1; id[NR] = $5; bytes[NR] = $7; files[NR] = $8
		if (++count[$2] <= keep) stays[NR] = 1
		split($1, date, /[-T]/)
		year = date[1] - (date[2] + 0 < 3)
		day = int(365.25 * year) + int(30.6 * ((date[2] + 9) % 12) + 0.5) + date[3]
		period("day", day); period("week", int(day / 7)); period("month", substr($1, 1, 7))
		if (count[$2] > 1 && is_half(NR - 1, NR) && ++shrinks[$2] <= older) {
			# The small copy stays, too. It shows the loss even after the volume has grown again.
			stays[NR] = stays[NR - 1] = 1
			if ($2 == own && shrinks[$2] == 1 && is_half(NR - count[$2] + 1, NR)) print "shrank", $1, time[NR - 1]
		}
	}
	END {
		for (key in first) stays[first[key]] = 1
		for (line in id) if (!(line in stays)) print "forget", id[line]
	}'
}

# thin_out REPOSITORY: deletes the copies that need not stay; prints the times of `shrank`
thin_out() {
	verdicts=$(snapshots "$1" | sift)
	unwanted=$(printf '%s\n' "$verdicts" | sed -n 's/^forget //p')
	# shellcheck disable=SC2086
	[ -z "$unwanted" ] || attempt "$1" forget --prune $unwanted >/dev/null || true
	printf '%s\n' "$verdicts" | sed -n 's/^shrank //p'
}

# save VOLUME NAME: copies the volume to as many places as it needs, and writes down how that went. NAME is
# what its repositories are called.
save() {
	first='' there='' count=0 failed='' shrank=''
	folder=$(docker volume inspect --format '{{.Mountpoint}}' "$1") || return 0
	kilobytes=$(du -sk "$folder" 2>/dev/null | cut -f 1)
	while read -r name url; do
		[ "$name" != "$PHONE" ] || continue
		[ "$count" -lt "$COPIES" ] || break
		why=$(
			open_repository "$url/$2" "$first" || exit
			if [ -z "$first" ]; then
				copy "$1" "$folder" "$url/$2"
			else
				attempt "$url/$2" copy --from-repo "$first" --from-password-file "$PLACE/password"
			fi
		) || {
			failed="$failed${failed:+; }$name: $why"
			continue
		}
		times=$(thin_out "$url/$2")
		shrank=${shrank:-$times}
		[ -n "$first" ] || first=$url/$2
		there="$there${there:+ }$name"
		count=$((count + 1))
	done <"$PLACE/places"
	now=$(date +%s)
	made=$(sed -n 's/^made=//p' "$PLACE/status/$2" 2>/dev/null || true)
	if [ "$count" -gt 0 ]; then
		made=$now
		put_file "$PLACE/shrank/$2" 600 "$shrank" || true
	fi
	printf 'tried=%s\nmade=%s\nplaces=%s\nfailed=%s\n' "$now" "$made" "$there" "$failed" >"$PLACE/status/$2.new"
	mv "$PLACE/status/$2.new" "$PLACE/status/$2"
}

# is_elsewhere VOLUME: whether its files are on a server
is_elsewhere() {
	case $(docker volume inspect --format '{{.Driver}} {{index .Options "type"}}' "$1" 2>/dev/null) in
	'local nfs'* | 'local cifs') ;;
	'local '*) return 1 ;;
	esac
}

# Prints each named volume that a stack uses here, and what its repositories are called. Each phone has its
# own volume for a global service, whose tasks have a node's id in their name instead of a number.
in_use() {
	containers=$(docker ps -q --filter label=com.docker.stack.namespace) || return 1
	[ -n "$containers" ] || return 0
	# shellcheck disable=SC2086
	docker inspect --format '{{$task := index .Config.Labels "com.docker.swarm.task.name"}}{{range .Mounts}}{{if eq .Type "volume"}}{{.Name}} {{$task}}
{{end}}{{end}}' $containers 2>/dev/null | sort -u | while read -r volume task; do
		if [ -z "$volume" ] || [ "${#volume}" -eq 64 ] || is_elsewhere "$volume"; then continue; fi
		task=${task#*.}
		case ${task%%.*} in
		*[!0-9]*) printf '%s %s\n' "$volume" "$volume@$PHONE" ;;
		*) printf '%s %s\n' "$volume" "$volume" ;;
		esac
	done | sort -u
}

# is_due NAME
is_due() {
	[ -s "$PLACE/status/$1" ] || return 0
	tried=$(sed -n 's/^tried=//p' "$PLACE/status/$1")
	pause=$EVERY
	# If there is one copy, the next one would only push out older ones.
	if grep -qx 'places=' "$PLACE/status/$1" && [ "$RETRY" -lt "$EVERY" ]; then pause=$RETRY; fi
	[ "$(date +%s)" -ge "$((tried + pause))" ]
}

now() {
	release
	users=$(in_use) || return 1
	put_file "$PLACE/in_use" 600 "$users" || true
	while read -r volume name; do
		[ -n "$volume" ] || continue
		if [ "${1-}" != due ] || is_due "$name"; then save "$volume" "$name" </dev/null; fi
	done <"$PLACE/in_use"
}

loop() {
	while :; do
		# Docker may be restarting.
		now due || true
		sleep "$LOOK"
	done
}

report() {
	for file in "$PLACE"/status/*; do
		[ -s "$file" ] || continue
		used=no
		if grep -qs " ${file##*/}\$" "$PLACE/in_use"; then used=yes; fi
		printf 'made\t%s\t%s%s\n' "${file##*/}" "$(cut -d= -f2- "$file" | tr '\n' '\t')" "$used"
		times=$(cat "$PLACE/shrank/${file##*/}" 2>/dev/null || true)
		[ -z "$times" ] || printf 'shrank\t%s\t%s\t%s\n' "${file##*/}" "${times% *}" "${times#* }"
	done
	for folder in "$KEPT"/*/snapshots; do
		newest=$(find "$folder" -type f -exec stat -c %Y {} + 2>/dev/null | sort -n | tail -n 1)
		[ -z "$newest" ] || printf 'kept\t%s\t%s\n' "$(basename "${folder%/snapshots}")" "$newest"
	done
}

list() {
	while read -r name url; do
		[ -n "$url" ] || continue
		snapshots "$url/$1" "${2-}" | NAME=$name awk '$1 == "unread" { $1 = "unread " ENVIRON["NAME"] ":" } 1'
	done <"$PLACE/places" | sort -r
}

# choose NAME [PHONE [TIME]]: sets $chosen to the lines of list for one copy
choose() {
	[ -s "$PLACE/places" ] || die "cannot read the copies of $1: this phone has no list of their places"
	all=$(list "$1" "${2-}")
	chosen=$(printf '%s\n' "$all" | awk -v time="${3-}" '$1 != "unread" { if (time == "") time = $1; if ($1 == time) print }')
	unread=$(printf '%s\n' "$all" | sort | awk 'sub(/^unread /, "") { printf "%s%s", (n++ ? "; " : ""), $0 }')
	[ -n "$chosen" ] || [ -z "$unread" ] || die "cannot read the copies of $1 on $unread"
}

newest() {
	choose "$@"
	[ -z "$chosen" ] || printf '%s\n' "$chosen" | cut -d ' ' -f 1-6
}

# unpack VOLUME STACK USER:GROUP MODE SNAPSHOT REPOSITORY BYTES: one copy, beside the files that the volume has
unpack() {
	kilobytes=$(($7 / 1024))
	# tar accepts an archive that ends between two files, so restic must confirm the end.
	end=$({
		{ ask "$6" dump --no-lock "$5" /files.tar 3>&- && echo complete >&3; } |
			sh "$PLACE/volume.sh" unpack "$1" "$2" "$3" "$4" >/dev/null
	} 3>&1) && [ "$end" = complete ]
}

check() {
	volume=${1%@*}
	docker volume inspect "$volume" >/dev/null 2>&1 || die "the volume is not here any more"
	choose "$1"
	[ -n "$chosen" ] || die "there is no copy of $1"
	trap 'sh "$PLACE/volume.sh" clean "$volume"' EXIT
	printf '%s\n' "$chosen" | while read -r _ _ owner mode snapshot repository bytes _; do
		unpack "$volume" '' "$owner" "$mode" "$snapshot" "$repository" "$bytes" ||
			die "the copy in $repository is damaged, or the connection broke"
	done
	printf '%s %s\n' "$(sh "$PLACE/volume.sh" count "$volume")" "$(printf '%s\n' "$chosen" | head -n 1 | cut -d ' ' -f 1,2)"
}

bring() {
	choose "$1" "${3-}" "${4-}"
	[ -n "$chosen" ] || die "there is no copy of $1${4:+ from $4}"
	while read -r _ _ owner mode snapshot repository bytes _; do
		if unpack "${1%@*}" "$2" "$owner" "$mode" "$snapshot" "$repository" "$bytes"; then
			sh "$PLACE/volume.sh" swap "${1%@*}"
			# Otherwise `make status` would advise the same restore again.
			rm -f "$PLACE/shrank/$1"
			return
		fi
	done <<-END
		$chosen
	END
	die "the copy of $1 cannot be restored from any place, so the volume did not change"
}

main() {
	# shellcheck source=/dev/null
	. "$PLACE/settings"
	task=$1
	shift
	"$task" "$@"
}

main "$@"
