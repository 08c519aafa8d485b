services:
  web:
    build: image
    restart: always
    ports: ["8888:8080"]
    depends_on: {db: {condition: service_healthy}}
    environment:
      - DATABASE_URL=postgres://miniflux:${DB_PASSWORD}@miniflux-db/miniflux?sslmode=disable
      - ADMIN_PASSWORD
    volumes: ["./miniflux.conf:/etc/miniflux.conf:ro"]
  db:
    image: postgres:14-alpine
    container_name: miniflux-db
    restart: always
    shm_size: 128mb
    ports: ["127.0.0.1:5432:5432"]
    environment: {POSTGRES_USER: miniflux, POSTGRES_PASSWORD: "${DB_PASSWORD:-secret}"}
    volumes: ["./data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -h 127.0.0.1 -U miniflux, interval: 10s, start_period: 2m}
