# Monitoring: Prometheus looks at every phone and service, and Alertmanager sends you a message if
# one of them needs you. stacks/monitoring/rules.yml says when.
#
# ALERTS_TO belongs under cloudlet:secrets. It says where messages go:
#   https://ntfy.sh/TOPIC?template=alertmanager           the app ntfy, on your own phone
#   https://example.org/PATH                              a webhook, which gets Alertmanager's JSON
#   smtp://me@example.org:PASSWORD@smtp.example.org:587   e-mail to yourself, from your own address
#
# LIFE_SIGNS_TO, an address like https://hc-ping.com/ID, may be there, too: the lab calls it every
# five minutes. If the calls stop, a service such as healthchecks.io warns you.

services:
  node-exporter:
    image: docker.io/prom/node-exporter:v1.13.1
    # Only root may read the phone's own settings and copies.
    user: root
    entrypoint: [sh, /etc/measure.sh]
    command:
      - --path.rootfs=/host
      - --path.procfs=/host/proc
      - --path.sysfs=/host/sys
      - --web.disable-exporter-metrics
      # All of its measurements would take Prometheus three times the memory.
      - --collector.disable-defaults
      - --collector.filesystem
      - --collector.loadavg
      - --collector.meminfo
    environment: {GOMAXPROCS: "1", GOMEMLIMIT: 16MiB}
    configs:
      - {source: measure, target: /etc/measure.sh}
    volumes:
      # No `propagation`: Docker chooses rslave where it can. With OpenRC it cannot, because / is private.
      - {type: bind, source: /, target: /host, read_only: true}
    deploy:
      mode: global
      resources:
        limits: {memory: 48M}

  prometheus:
    image: docker.io/prom/prometheus:v3.13.7
    # Only root may ask Docker which phones and tasks there are.
    user: root
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=2d
      # So the last lines of its log, which `make up` prints, say which rule is wrong.
      - --log.level=warn
    environment: {GOMEMLIMIT: 64MiB, GOGC: "30"}
    configs:
      - {source: prometheus, target: /etc/prometheus/prometheus.yml}
      - {source: rules, target: /etc/prometheus/rules.yml}
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock
      - prometheus:/prometheus
    deploy:
      # The phone may be drained while it is hot: what was measured so far stays there then.
      labels: {cloudlet.leaves-volume: "yes"}
      placement: &managers
        constraints: [node.role == manager]
      resources:
        limits: {memory: 256M}

  alertmanager:
    image: docker.io/prom/alertmanager:v0.35.1
    entrypoint: [sh, /etc/alertmanager/start.sh]
    environment: {GOMEMLIMIT: 24MiB, GOGC: "30", LIFE_SIGNS_TO: "${LIFE_SIGNS_TO:-}"}
    x-cloudlet-begins-with: {LIFE_SIGNS_TO: ["https://<address>", "http://<address>"]}
    configs:
      - {source: start, target: /etc/alertmanager/start.sh}
    secrets: [alerts_to]
    # Swarm then counts Prometheus when it looks for the manager with the fewest tasks.
    depends_on: [prometheus]
    deploy:
      # Without its data, Alertmanager only sends a message once more.
      labels: {cloudlet.leaves-volume: "yes"}
      placement: *managers
      resources:
        limits: {memory: 64M}

  # The last day of every phone, for a screen on the wall.
  page:
    image: docker.io/prom/node-exporter:v1.13.1
    user: root
    entrypoint: [httpd, -f, -p, "8080", -h, /www]
    configs:
      - {source: page, target: /www/cgi-bin/index.cgi, mode: 0555}
    ports:
      # Closed on real phones, because the page has no login. Give it a hostname with login: true.
      - "${CLOUDLET_HTTP_BIND:-127.0.0.1}:9091:8080"
    deploy:
      labels: {cloudlet.page.9091: The last day}
      placement: *managers
      resources:
        limits: {memory: 32M}

configs:
  prometheus: {file: monitoring/prometheus.yml, x-cloudlet-format: yaml}
  rules: {file: monitoring/rules.yml, x-cloudlet-format: yaml}
  start: {file: monitoring/alertmanager.sh}
  measure: {file: monitoring/measure.sh}
  page: {file: monitoring/page.cgi}

secrets:
  alerts_to:
    # `docker stack deploy` knows no secret made from a variable, so to it this one exists
    # already; cloudlet makes it from the variable.
    external: true
    x-cloudlet-environment: ALERTS_TO
    x-cloudlet-begins-with:
      - https://<address>
      - http://<address>
      - smtp://<name>@<domain>:<password>@<server>:<port>

volumes:
  prometheus:
