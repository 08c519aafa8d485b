# The campaign adds this stack to the lab while it runs. A killed `up` changes VERSION.
services:
  # As anybody would write it: no label, no lock, no constraint.
  database:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD: campaign, VERSION: "${VERSION:-first}"}
    volumes: ["data:/var/lib/postgresql/data"]
  web:
    image: busybox:1
    command: sh -c 'echo well >/tmp/index.html && exec httpd -f -h /tmp'
    environment: {VERSION: "${VERSION:-first}"}
    stop_signal: SIGKILL
    deploy: {replicas: 2}
  # It looks the database up for each connection. So a write shows that this phone finds and
  # reaches a service.
  forwarder:
    image: busybox:1
    command: nc -ll -p 5432 -e nc -w 10 database 5432
    ports: [{target: 5432, published: 25432, mode: host}]
    stop_signal: SIGKILL
    deploy: {mode: global}

volumes: {data: {}}
