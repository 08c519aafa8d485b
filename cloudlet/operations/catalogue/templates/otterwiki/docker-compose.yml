# Settings: https://otterwiki.com/Configuration
# The sign-up is closed, and only users read and write. The admin changes both under Settings.
services:
  otterwiki:
    image: redimp/otterwiki:2.29.0
    restart: unless-stopped
    environment:
      DISABLE_REGISTRATION: "true"
      READ_ACCESS: APPROVED
      WRITE_ACCESS: APPROVED
      ATTACHMENT_ACCESS: APPROVED
      SECRET_KEY: ${SECRET_KEY}
      ADMIN_EMAIL: ${ADMIN_EMAIL}
      ADMIN_PASSWORD: ${ADMIN_PASSWORD}
    # The image has no setting for the first admin. `create` fails if an interrupted start has made
    # the user already. `password` asks twice.
    command:
      - sh
      - -ec
      - |
        user() { runuser -u www-data -- flask user "$$@"; }
        if [ ! -e /app-data/has-admin ]; then
          user create "$$ADMIN_EMAIL" Admin --flags=email_confirmed,approved \
            --permissions=read,write,upload,admin || true
          printf '%s\n' "$$ADMIN_PASSWORD" "$$ADMIN_PASSWORD" | user password "$$ADMIN_EMAIL" -i
          touch /app-data/has-admin
        fi
        exec supervisord -c /etc/supervisor/supervisord.conf
    volumes:
      - otterwiki-data:/app-data
    healthcheck:
      test: [CMD, curl, -fsSo, /dev/null, "http://127.0.0.1/-/healthz"]
      interval: 30s
      timeout: 10s
      start_period: 5m
      start_interval: 2s
    deploy:
      resources: {limits: {memory: 384M}}

volumes:
  otterwiki-data:
