# PostgreSQL that survives the loss of any phone: three phones have a replica of all data, and a write
# is confirmed when two of them have it. If the phone that may write dies, another one takes over.
#
# Applications connect to database:5432, as the user postgres with POSTGRES_PASSWORD, which belongs
# under cloudlet:secrets. See docs/guides/postgresql.md.
#
# Three phones must carry the label database=true, each with a hostname of its own. The lab needs a
# registry, because cloudlet builds the images.

services:
  database:
    build: {context: ., target: entry}
    depends_on: [replicas]
    # Healthy while a replica may write. It may take a while until another one takes over, and a slow
    # phone needs minutes for its first start.
    healthcheck:
      test:
        - CMD
        - bash
        - -c
        - "exec 3<>/dev/tcp/127.0.0.1/8000; printf 'GET / HTTP/1.0\r\n\r\n' >&3; read -r _ code _ <&3; [ $$code = 200 ]"
      interval: 10s # each check writes some 9 KB to the flash
      timeout: 5s
      retries: 6
      start_period: 600s
    deploy:
      mode: global
      # One address for each phone, so that an application tries the next one where a phone is dead.
      endpoint_mode: dnsrr
      placement:
        constraints: [node.labels.database == true]
      resources:
        limits: {memory: 64M}

  replicas:
    # With fewer, `make preview` warns: the database would not start.
    x-cloudlet-phones: 3
    # The replicas copy PostgreSQL's files, which differ between 32-bit and 64-bit phones.
    x-cloudlet-same-word-size: true
    build: {context: ., target: replica}
    # The replicas find each other by these names.
    hostname: "{{.Node.Hostname}}"
    init: true # PostgreSQL's processes need somebody who takes note of their end
    environment:
      POSTGRES_USER: ${POSTGRES_USER:-postgres}
    secrets: [database_password]
    volumes:
      - database:/var/lib/database
    stop_grace_period: 90s
    deploy:
      mode: global
      endpoint_mode: dnsrr
      labels:
        cloudlet.backup.database: python3 /opt/database/backup.py
        # Each phone has its own copy, so an update can back none up, and replaces them one by one.
        cloudlet.accept: database without backup
      placement:
        constraints: [node.labels.database == true]
      restart_policy: {delay: 1s}
      # Until then, the one before is up to date again.
      update_config: {delay: 30s}
      resources:
        limits: {memory: 640M}
        reservations: {memory: 256M}

volumes:
  database:

secrets:
  database_password:
    environment: POSTGRES_PASSWORD
