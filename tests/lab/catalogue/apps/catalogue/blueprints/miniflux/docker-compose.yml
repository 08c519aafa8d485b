services:
  web:
    image: packaged-miniflux:1
    command: miniflux -c /etc/miniflux.conf
    restart: always
    depends_on: {db: {condition: service_healthy}}
    environment: [ADMIN_USERNAME, ADMIN_PASSWORD, "BASE_URL=http://${HOST}"]
    volumes: ["../files/miniflux.conf:/etc/miniflux.conf:ro"]
  db:
    image: postgres:14-alpine
    restart: always
    environment: [POSTGRES_USER=miniflux, POSTGRES_PASSWORD]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -h 127.0.0.1 -U miniflux, interval: 10s, start_period: 2m}
volumes:
  data:
