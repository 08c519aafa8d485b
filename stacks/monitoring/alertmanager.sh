# Writes Alertmanager's configuration for the address in the secret alerts_to, and starts it.
# shellcheck shell=sh
set -eu
to=$(cat /run/secrets/alerts_to)
# In memory, because it has the secret.
config=/dev/shm/alertmanager.yml

# quoted TEXT: TEXT as a string of YAML
quoted() { printf "'%s'" "$(printf %s "$1" | sed "s/'/''/g")"; }

case $to in
smtp://*@*:*@*)
	login=${to#smtp://} login=${login%@*}
	receiver="email_configs:
      - to: $(quoted "${login%%:*}")
        from: $(quoted "${login%%:*}")
        smarthost: $(quoted "${to##*@}")
        auth_username: $(quoted "${login%%:*}")
        auth_password: $(quoted "${login#*:}")"
	# At this port, Alertmanager encrypts from the start. require_tls would demand STARTTLS as well.
	[ "${to##*:}" != 465 ] || receiver="$receiver
        require_tls: false"
	;;
http://* | https://*)
	# ntfy refuses a message above 4 KiB.
	case $to in
	*[?\&]template=alertmanager* | *[?\&]tpl=alertmanager*) limit='max_alerts: 6' ;;
	*) limit='' ;;
	esac
	receiver="webhook_configs:
      - url: $(quoted "$to")
        $limit"
	;;
*)
	echo "ALERTS_TO must be an address with https:// or http://, or smtp://ADDRESS:PASSWORD@SERVER:PORT;" \
		"stacks/monitoring.yml has examples" >&2
	exit 1
	;;
esac

outside=''
case ${LIFE_SIGNS_TO-} in
'') ;;
http://* | https://*) outside="webhook_configs: [{url: $(quoted "$LIFE_SIGNS_TO"), send_resolved: false}]" ;;
*)
	echo "LIFE_SIGNS_TO must begin with https:// or http://" >&2
	exit 1
	;;
esac

cat >"$config" <<END
route:
  receiver: owner
  group_by: [alertname]
  repeat_interval: 12h
  routes:
    - {matchers: [alertname = LabLives], receiver: outside, group_wait: 0s, group_interval: 1m, repeat_interval: 4m}
    - {matchers: ['alertname =~ "Updates.*|ReleaseEnded"'], repeat_interval: 7d}
    - {matchers: [alertname = TestAlert], receiver: cloudlet-test, group_by: [test], group_wait: 0s}
receivers:
  - name: owner
    $receiver
        send_resolved: true
  - name: outside
    $outside
  - name: cloudlet-test
    $receiver
        send_resolved: false
END
# Alertmanager repeats a message when it has forgotten it. `make alert-test` reads the counters of its receiver.
exec alertmanager --config.file="$config" --storage.path=/dev/shm --cluster.listen-address= \
	--data.retention=192h --enable-feature=receiver-name-in-metrics
