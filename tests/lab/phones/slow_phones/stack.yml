# A database, and a client that writes one row a second.
services:
  postgres:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD: x}
    volumes: ["postgres:/var/lib/postgresql/data"]
  writer:
    image: postgres:14-alpine
    init: true
    environment: {PGHOST: postgres, PGUSER: postgres, PGPASSWORD: x}
    entrypoint:
      - sh
      - -c
      - |
        until psql -c 'create table if not exists writes (at timestamptz)'; do sleep 5; done
        while sleep 1; do echo 'insert into writes values (now());'; done | psql -q -v ON_ERROR_STOP=1

volumes: {postgres: {}}
