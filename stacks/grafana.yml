# Grafana with a dashboard of the phones, for labs that have 400 MB of memory to spare.
#
# It is a second file of the stack monitoring:
#   monitoring: {files: [stacks/monitoring.yml, stacks/grafana.yml]}
# GRAFANA_PASSWORD belongs under cloudlet:secrets; the user is `admin`.
#
# Grafana has no volume, so it can move to any phone. To keep a change of the dashboard, export the
# dashboard as JSON into stacks/grafana/phones.json.

services:
  grafana:
    image: docker.io/grafana/grafana:12.4.15
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/password
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/phones.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      # Otherwise each start downloads plugins onto the phone's flash.
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
      GOMEMLIMIT: 256MiB
    configs:
      - {source: source, target: /etc/grafana/provisioning/datasources/prometheus.yml}
      - {source: dashboards, target: /etc/grafana/provisioning/dashboards/cloudlet.yml}
      - {source: phones, target: /etc/grafana/dashboards/phones.json}
    secrets: [password]
    depends_on: [prometheus]
    ports:
      # Closed on real phones, because the login needs HTTPS. Give monitoring_grafana:3000 a hostname.
      - "${CLOUDLET_HTTP_BIND:-127.0.0.1}:9190:3000"
    deploy:
      labels: {cloudlet.page.9190: Grafana}
      resources:
        limits: {memory: 384M}

configs:
  source: {file: grafana/source.yml}
  dashboards: {file: grafana/dashboards.yml}
  phones: {file: grafana/phones.json, x-cloudlet-format: json}

secrets:
  password:
    external: true
    x-cloudlet-environment: GRAFANA_PASSWORD
