# Write POSTGRES_TAG=17-alpine into .env before the first deployment. The default gets no more security
# fixes, and is only for existing databases: PostgreSQL cannot read another major version's data.
x-database: &database {PGHOST: db, PGUSER: postgres, PGPASSWORD: "${GUESTBOOK_PASSWORD:?}"}
x-app: &app
  image: guestbook
  environment: *database
  init: true
x-migrated: &migrated
  db: {condition: service_healthy}
  migrate: {condition: service_completed_successfully}

services:
  web:
    <<: *app
    build: app
    depends_on: *migrated
    volumes: ["./settings:/settings:ro"]
    healthcheck: {test: [CMD, python, check.py], interval: 15s, start_period: 1m}
    deploy: {replicas: 2, update_config: {order: start-first}}
  worker:
    <<: *app
    command: python tasks.py work
    depends_on: *migrated
    restart: always
  migrate:
    <<: *app
    command: python tasks.py migrate
    depends_on: {db: {condition: service_healthy}}
  dump:
    image: postgres:${POSTGRES_TAG:-14-alpine}
    # A failed run must not replace the last good dump.
    entrypoint: sh -c 'pg_dump -f /dumps/new && sync && mv /dumps/new /dumps/latest.sql'
    environment: *database
    depends_on: *migrated
    volumes: ["dumps:/dumps"]
    x-cloudlet-schedule: {cron: "30 3 * * *", timeout: 30m}
  db:
    image: postgres:${POSTGRES_TAG:-14-alpine}
    environment: {POSTGRES_PASSWORD: "${GUESTBOOK_PASSWORD:?}"}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 15s, start_period: 2m}
    restart: always

volumes: {data: {}, dumps: {}}
