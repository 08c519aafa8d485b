# Keeps the proxy's certificate from an ACME authority valid. Each manager runs `loop`; cloudlet runs the other actions.
# The lab has one certificate, because authorities limit equal ones. Only the leader runs lego, and the managers
# share lego's files as a config of the swarm, which no service mounts. Such a bundle is named ID-BEGINS-EXPIRES.
# SETTINGS sets ID, DOMAIN, SERVER, PROVIDER, TOKEN_VARIABLE, TOKEN and ENVIRONMENT. PROGRAM is this text.
# shellcheck shell=sh
. include/services.sh
. include/proxy.sh

LEGO=docker.io/goacme/lego:v5.7.0
PLACE=$CLOUDLET_DIR/acme
# Outside of $CLOUDLET_DIR, so that an `up` after `down` orders no certificate.
KEPT=/var/lib/cloudlet-acme

SWARM_SECONDS=30
LEGO_SECONDS=1800
# The leader asks the authority every six hours, and at least twelve times in a certificate's life.
ASK_SECONDS=21600
ASKS_IN_A_LIFE=12
# Each manager looks for a new bundle every minute, and at least about 24 times in a certificate's life.
LOOK_SECONDS=60
LOOKS_IN_A_LIFE=24
# The loop assumes this life until the phone has a bundle.
ASSUMED_LIFE_SECONDS=720
# After a failure, the leader waits this long, and then twice as long each time. Let's Encrypt allows five failures an hour.
FIRST_RETRY_SECONDS=300

# smaller NUMBER NUMBER
smaller() { echo $(($1 < $2 ? $1 : $2)); }

# Sets $newest, $expires and $life from the bundles on this phone; fails if it has none.
find_newest() {
	local times
	# The shell sorts the names, so the last one is the newest.
	for newest in "$KEPT/$ID"-*; do
		times=${newest##*"$ID"-}
	done
	[ -e "$newest" ] || return 1
	expires=${times#*-}
	life=$((expires - ${times%-*}))
}

# keep NAME: gives this name to the bundle that the caller has just written
keep() {
	[ -s "$KEPT/new.$$" ] || return 1
	# So that a power cut leaves no empty bundle.
	sync || return
	mv "$KEPT/new.$$" "$KEPT/$1"
}

# Gives this phone and the swarm the newer one of their bundles, and removes older ones.
share() {
	local shared name file
	shared=$(bounded "$SWARM_SECONDS" docker config ls --filter "name=$ID-" --format '{{.Name}}') || return
	for name in $shared; do
		[ ! -e "$KEPT/$name" ] || continue
		docker config inspect --format '{{json .Spec.Data}}' "$name" | tr -d '"' | base64 -d >"$KEPT/new.$$"
		keep "$name" || return
	done
	find_newest || return 0
	if ! contains "$shared" "${newest##*/}"; then
		docker config create "${newest##*/}" "$newest" || return
	fi
	for name in $shared; do
		if [ "$KEPT/$name" != "$newest" ]; then
			docker config rm "$name" || true
		fi
	done
	for file in "$KEPT/$ID"-*; do
		if [ "$file" != "$newest" ]; then
			rm -f "$file"
		fi
	done
} >/dev/null

# prepare_lego FOLDER: writes its secrets into FOLDER, and makes the folder for its data
prepare_lego() {
	mkdir -p "$1" "$KEPT/$ID" || return
	printf '%s\n' "$TOKEN" >"$1/token" || return
	printf '%s\n' "$ENVIRONMENT" >"$1/env"
}

# without_token TEXT. Only the shell sees the token; sed would have it in its command line.
without_token() {
	local rest="$1"
	while [ "${rest#*"$TOKEN"}" != "$rest" ]; do
		printf '%s[secret]' "${rest%%"$TOKEN"*}"
		rest=${rest#*"$TOKEN"}
	done
	printf '%s\n' "$rest"
}

# bundle_suffix PEM_FILE: prints -BEGINS-EXPIRES, in seconds since 1970. Phones have no openssl, but the first two times
# in a certificate, as YYMMDDhhmmssZ, are its start and its end.
bundle_suffix() {
	local time
	sed '/^-----BEGIN/d; /^-----END/,$d' "$1" | base64 -d | tr -c '0-9Z' '\n' |
		sed -En 's/^(..)(..)(..)(..)(..)(..)Z.*/20\1-\2-\3 \4:\5:\6/p' | head -n 2 |
		while read -r time; do
			printf '%s' "-$(date -u -d "$time" +%s)"
		done
}

# lego decides whether a certificate is due. Its errors may contain the token, so Docker keeps no log. Sets $error to
# lego's last line.
run_lego() {
	local run="/run/cloudlet-acme.$$"
	local failed=''
	local words name
	# After a failure here, Docker misses a file, and its error says so.
	prepare_lego "$run" || true
	if find_newest; then
		tar -xf "$newest" -C "$KEPT/$ID"
	fi
	words=$(bounded "$LEGO_SECONDS" docker run --rm --name "$ID" --network host --read-only --cap-drop ALL --log-driver none \
		-v "$KEPT/$ID:/data" -v "$run/token:/token:ro" --env-file "$run/env" -e "${TOKEN_VARIABLE}_FILE=/token" "$LEGO" \
		--log.format text run --accept-tos --path /data --account-id cloudlet --cert.name proxy --pem --no-random-sleep \
		--server "$SERVER" --dns "$PROVIDER" --domains "*.$DOMAIN" 2>&1 </dev/null) || failed=yes
	docker rm -f "$ID" >/dev/null 2>&1 || true
	rm -rf "$run"
	error=$(without_token "$words" | sed '/^$/d; /docker run --help/d; s/.*level=ERROR.* error=//' | tail -n 1)
	[ -z "$failed" ] || return 1
	name=$ID$(bundle_suffix "$KEPT/$ID/certificates/proxy.pem")
	if [ ! -e "$KEPT/$name" ]; then
		tar -cf "$KEPT/new.$$" -C "$KEPT/$ID" . || return
		keep "$name"
	fi
}

# lego's container outlives a loop that is stopped, and still has the token. Docker may be down; then none runs.
stop_lego() {
	local container
	for container in $(bounded "$SWARM_SECONDS" docker ps -aq --filter 'name=^cloudlet-acme-' || true); do
		docker rm -f "$container" >/dev/null 2>&1 || true
	done
}

# Gives the newest certificate to the proxy.
deliver() {
	local pem
	find_newest || return
	pem=$(tar -xOf "$newest" ./certificates/proxy.pem) || return
	if put_file "$FOLDER/$ID.pem" 600 "$pem"; then
		touch "$PLACE/reload-due"
	fi
	if [ -e "$PLACE/reload-due" ]; then
		# The loop tries again.
		try_reload >/dev/null 2>&1 || return 0
		rm -f "$PLACE/reload-due" || return 0
	fi
	put_file "$PLACE/validity" 644 "$expires $life" || true
}

leads() { [ "$(docker node inspect -f '{{.ManagerStatus.Leader}}' self)" = true ]; }

loop() {
	local until_ask=0
	local retry="$FIRST_RETRY_SECONDS"
	local pause
	life=$ASSUMED_LIFE_SECONDS
	stop_lego
	while :; do
		pause=$(smaller $((life / LOOKS_IN_A_LIFE + 1)) "$LOOK_SECONDS")
		sleep "$pause" || return 0
		until_ask=$((until_ask - pause))
		if share && [ "$until_ask" -le 0 ] && leads; then
			until_ask=$(smaller $((life / ASKS_IN_A_LIFE)) "$ASK_SECONDS")
			if run_lego; then
				error=''
				retry=$FIRST_RETRY_SECONDS
			elif [ "$retry" -lt "$until_ask" ]; then
				until_ask=$retry
				retry=$((retry * 2))
			fi
			put_file "$PLACE/error" 600 "$error" || true
			share || true
		fi
		deliver || true
	done
}

# A failed order changes nothing that runs.
serve() {
	mkdir -p "$KEPT"
	wait_for "$SWARM_SECONDS" share || die "the managers do not answer, so they cannot share the certificate; try again"
	if ! find_newest || [ "$expires" -le "$(date +%s)" ]; then
		run_lego || die "lego got no certificate for *.$DOMAIN: $error. The names keep what they had. Check" \
			"cloudlet:dnsToken and cloudlet:acme, and that the phone reaches $SERVER"
		share
	fi
	put_file "$PLACE/settings" 600 "$SETTINGS" || true
	put_file "$PLACE/renew_certificate.sh" 600 "$PROGRAM" || true
	deliver
	put_service acme "Renews the certificate for HTTPS" "/bin/sh $PLACE/renew_certificate.sh loop" || true
	start_service acme restart
}

state() {
	if [ "$(cat "$PLACE/settings" "$PLACE/renew_certificate.sh" 2>/dev/null)" != "$SETTINGS
$PROGRAM" ]; then
		echo "somebody changed $PLACE"
	fi
	if ! service_do status cloudlet-acme; then
		echo "the service cloudlet-acme does not run"
	fi
	if ! service_is_enabled cloudlet-acme; then
		echo "the service cloudlet-acme does not start at boot"
	fi
}

remove() {
	remove_program acme
	stop_lego
	rm -f "$FOLDER"/cloudlet-acme-*
	if [ "$(docker info -f '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}')" = 'active false' ]; then
		rm -rf "$KEPT"
	fi
}

main() {
	umask 077
	if [ "$1" != remove ]; then
		eval "${SETTINGS-$(cat "$PLACE/settings")}"
	fi
	"$1"
}

main "$@"
