# phone-1 has the clients, and phone-2 what they talk to.
x-client: &client
  placement: {constraints: [node.labels.cloudlet.phone == phone-1]}
x-server: &server
  placement: {constraints: [node.labels.cloudlet.phone == phone-2]}
x-postgres: &postgres
  image: postgres:17
  user: postgres
  command: [postgres, -D, /data, --fsync=off, --shared-buffers=8MB, --autovacuum=off]
  stop_signal: SIGINT
  deploy: *server

services:
  db: *postgres
  # Its port needs a virtual IP.
  published:
    <<: *postgres
    ports: ["5432:5432"]
  client:
    image: postgres:17
    command: [sleep, inf]
    stop_grace_period: 1s
    deploy: {<<: *client, endpoint_mode: dnsrr}
  web:
    image: busybox:1
    command: [sh, -c, "${FIRST:-true}; hostname >/tmp/index.html && exec httpd -f -h /tmp"]
    ports: ["8000:80"]
    stop_grace_period: 1s
    deploy: *server
  # As process 1 the shell ignores its stop signal, so it writes until the grace period is over.
  writer:
    image: busybox:1
    command: [sh, -c, "hostname >/tmp/index.html; httpd -h /tmp; while :; do echo $$HOSTNAME >>/data/log; sleep 1; done"]
    volumes: ["log:/data"]
    stop_grace_period: 20s
    deploy: {<<: *server, endpoint_mode: dnsrr}
  nginx:
    image: nginx:1
    command: [nginx, -c, /nginx.conf]
    configs: [nginx.conf]
    ports: ["8080:80"]
    depends_on: [web, writer]
    deploy: *client
  own-network:
    image: busybox:1
    command: [sh, -c, "httpd -p 8124 -h /etc && exec httpd -f -p 8123 -h /etc"]
    networks: [host]
    ports: ["8123:8123"]
    stop_grace_period: 1s
    deploy: *server
  job:
    image: busybox:1
    command: [wget, -O, /data/page, "http://web"]
    volumes: ["fetched:/data"]
    x-cloudlet-schedule: "0 0 29 2 *"
    deploy: *client

networks:
  host: {external: true}

volumes:
  fetched: {}
  log: {}

configs:
  nginx.conf:
    content: |
      daemon off;
      events {}
      http {
        proxy_connect_timeout 5s;
        server {
          location /vip { proxy_pass http://web/; }
          location /dnsrr { proxy_pass http://writer/; }
          # With the name `writer`, nginx would reuse the address from the line above.
          location /resolver { resolver 127.0.0.11 valid=5s; set $$name app_writer; proxy_pass http://$$name/; }
        }
      }
