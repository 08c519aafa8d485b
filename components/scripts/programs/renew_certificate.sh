# Keeps the proxy's certificate from an ACME authority valid. Each manager runs `loop`; cloudlet runs the other actions.
# The lab has one certificate, because authorities limit equal ones. Only the leader runs lego, and the managers
# share lego's files as a config of the swarm, which no service mounts. Such a bundle is named ID-BEGINS-EXPIRES.
# SETTINGS sets ID, DOMAIN, SERVER, PROVIDER, TOKEN_VARIABLE, TOKEN and ENVIRONMENT. PROGRAM is this text.
# shellcheck shell=sh disable=SC2153
. include/services.sh
. include/proxy.sh

LEGO=docker.io/goacme/lego:v5.7.0
PLACE=$HELD/acme
# Outside of $HELD, so that an `up` after `down` orders no certificate.
KEPT=/var/lib/cloudlet-acme

# Sets $newest, $expires and $life from the bundles on this phone; fails if it has none.
find_newest() {
	for newest in "$KEPT/$ID"-*; do times=${newest##*"$ID"-}; done
	[ -e "$newest" ] && expires=${times#*-} && life=$((expires - ${times%-*}))
}

# keep NAME: `sync`, so that a power cut leaves no empty bundle
keep() { [ -s "$KEPT/new.$$" ] && sync && mv "$KEPT/new.$$" "$KEPT/$1"; }

# Gives this phone and the swarm the newer one of their bundles, and removes older ones.
share() {
	shared=$(bounded 30 docker config ls --filter "name=$ID-" --format '{{.Name}}') || return
	for name in $shared; do
		[ ! -e "$KEPT/$name" ] || continue
		docker config inspect --format '{{json .Spec.Data}}' "$name" | tr -d '"' | base64 -d >"$KEPT/new.$$"
		keep "$name" || return
	done
	find_newest || return 0
	case $shared in *"${newest##*/}"*) ;; *) docker config create "${newest##*/}" "$newest" || return ;; esac
	for name in $shared; do [ "$KEPT/$name" = "$newest" ] || docker config rm "$name" || true; done
	for file in "$KEPT/$ID"-*; do [ "$file" = "$newest" ] || rm -f "$file"; done
} >/dev/null

# lego decides whether a certificate is due. Its errors may contain the token, so Docker keeps no log.
run_lego() {
	run=/run/cloudlet-acme.$$ failed='' error=''
	mkdir -p "$run" "$KEPT/$ID" && printf '%s\n' "$TOKEN" >"$run/token" && printf '%s\n' "$ENVIRONMENT" >"$run/env"
	if find_newest; then tar -xf "$newest" -C "$KEPT/$ID"; fi
	words=$(bounded 1800 docker run --rm --name "$ID" --network host --read-only --cap-drop ALL --log-driver none \
		-v "$KEPT/$ID:/data" -v "$run/token:/token:ro" --env-file "$run/env" -e "${TOKEN_VARIABLE}_FILE=/token" "$LEGO" \
		--log.format text run --accept-tos --path /data --account-id cloudlet --cert.name proxy --pem --no-random-sleep \
		--server "$SERVER" --dns "$PROVIDER" --domains "*.$DOMAIN" 2>&1 </dev/null) || failed=yes
	docker rm -f "$ID" >/dev/null 2>&1 || true
	rm -rf "$run"
	while [ "${words#*"$TOKEN"}" != "$words" ]; do error="$error${words%%"$TOKEN"*}[secret]" words=${words#*"$TOKEN"}; done
	error=$(printf '%s\n' "$error$words" | sed '/^$/d; /docker run --help/d; s/.*level=ERROR.* error=//' | tail -n 1)
	[ -z "$failed" ] || return 1
	# Phones have no openssl. The first two times in a certificate, as YYMMDDhhmmssZ, are its start and its end.
	name=$(sed '/^-----BEGIN/d; /^-----END/,$d' "$KEPT/$ID/certificates/proxy.pem" | base64 -d | tr -c '0-9Z' '\n' |
		sed -En 's/^(..)(..)(..)(..)(..)(..)Z.*/20\1-\2-\3 \4:\5:\6/p' | head -n 2 |
		while read -r time; do printf '%s' "-$(date -u -d "$time" +%s)"; done)
	[ -e "$KEPT/$ID$name" ] || { tar -cf "$KEPT/new.$$" -C "$KEPT/$ID" . && keep "$ID$name"; }
}

deliver() {
	find_newest && pem=$(tar -xOf "$newest" ./certificates/proxy.pem) || return
	if put_file "$FOLDER/$ID.pem" 600 "$pem"; then touch "$PLACE/reload-due"; fi
	if [ -e "$PLACE/reload-due" ]; then try_reload >/dev/null 2>&1 && rm -f "$PLACE/reload-due" || return 0; fi
	put_file "$PLACE/validity" 644 "$expires $life" || true
}

# The leader asks the authority every six hours, or twelve times in a short life. After a failure it waits five
# minutes, then twice as long each time, because Let's Encrypt allows five failures an hour.
loop() {
	due=0 pause=300 life=720
	while sleep "$((tick = life < 1440 ? life / 24 + 1 : 60))"; do
		due=$((due - tick))
		if share && [ "$due" -le 0 ] && [ "$(docker node inspect -f '{{.ManagerStatus.Leader}}' self)" = true ]; then
			due=$((life / 12 < 21600 ? life / 12 : 21600))
			if run_lego; then error='' pause=300; elif [ "$pause" -lt "$due" ]; then due=$pause pause=$((pause * 2)); fi
			put_file "$PLACE/error" 600 "$error" || true
			share || true
		fi
		deliver || true
	done
}

# A failed order changes nothing that runs.
serve() {
	mkdir -p "$KEPT"
	wait_for 30 share || die "the managers do not answer, so they cannot share the certificate; try again"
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
	[ "$(cat "$PLACE/settings" "$PLACE/renew_certificate.sh" 2>/dev/null)" = "$SETTINGS
$PROGRAM" ] || echo "somebody changed $PLACE"
	service_do status cloudlet-acme || echo "the service cloudlet-acme does not run"
	service_is_enabled cloudlet-acme || echo "the service cloudlet-acme does not start at boot"
}

remove() {
	remove_program acme
	rm -f "$FOLDER"/cloudlet-acme-*
	if [ "$(docker info -f '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}')" = 'active false' ]; then rm -rf "$KEPT"; fi
}

main() {
	umask 077
	[ "$1" = remove ] || eval "${SETTINGS-$(cat "$PLACE/settings")}"
	"$1"
}

main "$@"
