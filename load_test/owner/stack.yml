# An owner's campaign deploys this file twice: with failover, and without. An edit changes VERSION.
# IMAGE is PostgreSQL behind database.sh.
services:
  database:
    image: ${IMAGE}
    environment: {POSTGRES_PASSWORD: campaign, VERSION: "${VERSION:-first}"}
    volumes: ["data:/var/lib/postgresql/data"]
  # One on each phone, so that the client also reaches a home that the other phones have lost.
  forwarder:
    image: busybox:1
    command: nc -ll -p 5432 -e nc -w 5 database 5432
    ports: [{target: 5432, published: "${PORT}", mode: host}]
    stop_signal: SIGKILL
    deploy: {mode: global}

volumes: {data: {}}
