# phone-1 has the proxy and the database's client, and phone-2 what they talk to.
x-server: &server
  placement: {constraints: [node.labels.cloudlet.phone == phone-2]}
x-page: &page
  image: busybox:1
  command: [sh, -c, "yes eavesdrop | head -c 500000 >/tmp/large; exec httpd -f -p 8123 -h /tmp"]
  init: true

services:
  db:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD: a-long-password}
    volumes: ["data:/var/lib/postgresql/data"]
    deploy: *server
  client:
    image: postgres:14-alpine
    command: [sleep, inf]
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: a-long-password, PGSSLMODE: disable}
    init: true
    deploy:
      placement: {constraints: [node.labels.cloudlet.phone == phone-1]}
  web:
    <<: *page
    deploy: *server
  own-network:
    <<: *page
    networks: [host]
    deploy: *server
  peer:
    <<: *page
    deploy: {mode: global}

networks:
  host: {external: true}

volumes:
  data:
