# Settings: https://miniflux.app/docs/configuration.html
# Miniflux has no sign-up. The admin adds users under Settings, Users.
services:
  miniflux:
    image: miniflux/miniflux:2.3.7
    restart: unless-stopped
    depends_on:
      db: {condition: service_healthy}
    environment:
      BASE_URL: ${CLOUDLET_URL}
      # Miniflux marks its cookies Secure once this proxy reports HTTPS. HTTPS=1 would also do so
      # at http://miniflux.localhost.
      TRUSTED_REVERSE_PROXY_NETWORKS: ${TRUSTED_PROXIES}
      # With HSTS, a browser offers no way past a new root certificate of the lab.
      DISABLE_HSTS: "1"
      DATABASE_URL: host=db dbname=miniflux user=miniflux password=${POSTGRES_PASSWORD} sslmode=disable
      DATABASE_MAX_CONNS: "10"
      RUN_MIGRATIONS: "1"
      # Only if this user does not exist yet.
      CREATE_ADMIN: "1"
      ADMIN_USERNAME: ${ADMIN_USERNAME}
      ADMIN_PASSWORD: ${ADMIN_PASSWORD}
      GOMEMLIMIT: 160MiB
    healthcheck:
      test: [CMD, /usr/bin/miniflux, -healthcheck, auto]
      interval: 30s
      timeout: 10s
      start_period: 5m
      start_interval: 2s
    deploy:
      resources: {limits: {memory: 256M}}
      # Nobody calls this service by its name before it is healthy.
      labels: {cloudlet.early-name: "no"}

  db:
    image: postgres:18-alpine
    restart: unless-stopped
    environment:
      POSTGRES_DB: miniflux
      POSTGRES_USER: miniflux
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD}
    volumes:
      - miniflux-db:/var/lib/postgresql
    healthcheck:
      # By TCP, because the socket already answers while the image makes the database.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=miniflux]
      interval: 30s
      timeout: 10s
      start_period: 5m
      start_interval: 2s
    deploy:
      resources: {limits: {memory: 384M}}

volumes:
  miniflux-db:
