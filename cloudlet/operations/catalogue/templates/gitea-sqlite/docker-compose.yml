# Settings: https://docs.gitea.com/administration/config-cheat-sheet
# The sign-up is closed. The admin adds users under Site Administration.
services:
  gitea:
    image: gitea/gitea:28.5.0
    restart: unless-stopped
    environment:
      GITEA__database__DB_TYPE: sqlite3
      GITEA__security__INSTALL_LOCK: "true"
      GITEA__service__DISABLE_REGISTRATION: "true"
      GITEA__server__ROOT_URL: ${CLOUDLET_URL}/
      GITEA__server__PUBLIC_URL_DETECTION: auto
      # No port for SSH is published, so Git uses HTTPS.
      GITEA__server__DISABLE_SSH: "true"
      # The image reads it only at the first start.
      SECRET_KEY: ${SECRET_KEY}
      ADMIN_USERNAME: ${ADMIN_USERNAME}
      ADMIN_EMAIL: ${ADMIN_EMAIL}
      ADMIN_PASSWORD: ${ADMIN_PASSWORD}
      GOMEMLIMIT: 320MiB
    # The image has no setting for the first admin. Gitea's command takes a password only as an
    # argument, which `ps` would show: https://github.com/go-gitea/gitea/issues/36996
    # So the admin gets a random password, and the API replaces it. curl reads the secrets from its
    # standard input. The file admin-pending lets the next start finish an interrupted setup.
    command:
      - sh
      - -c
      - |
        (
          set -e
          user() { su-exec git gitea admin user "$$@"; }
          quote() { printf '"%s"' "$$(printf %s "$$1" | sed 's/["\\]/\\&/g')"; }
          api=http://127.0.0.1:3000/api
          # Gitea's command needs the tables that the server creates.
          until curl -fso /dev/null $$api/healthz; do sleep 1; done
          admins=$$(user list --admin)
          if ! echo "$$admins" | grep -q '^[0-9].*@'; then
            touch /data/admin-pending
            sync /data
            user create --admin --must-change-password=false --random-password \
              --random-password-length 32 --username "$$ADMIN_USERNAME" --email "$$ADMIN_EMAIL" >/dev/null
          fi
          if [ -e /data/admin-pending ]; then
            name=setup-$$(cat /proc/sys/kernel/random/uuid)
            token=$$(user generate-access-token --raw --scopes write:admin \
              --username "$$ADMIN_USERNAME" --token-name "$$name")
            body="{\"login_name\": $$(quote "$$ADMIN_USERNAME"), \"password\": $$(quote "$$ADMIN_PASSWORD")}"
            printf 'header = "Authorization: token %s"\njson = %s\n' "$$token" "$$(quote "$$body")" |
              curl -sS --fail-with-body --config - -X PATCH "$$api/v1/admin/users/$$ADMIN_USERNAME"
            rm /data/admin-pending
            sync /data
            # Nobody else knows the token, so it is harmless if it stays.
            printf 'user = %s\n' "$$(quote "$$ADMIN_USERNAME:$$ADMIN_PASSWORD")" |
              curl -fsS --config - -X DELETE "$$api/v1/users/$$ADMIN_USERNAME/tokens/$$name" || true
          fi
          touch /run/has-admin
        ) &
        exec s6-svscan /etc/s6
    volumes:
      - gitea-data:/data
    healthcheck:
      test: test -e /run/has-admin && curl -fsSo /dev/null http://127.0.0.1:3000/api/healthz
      interval: 30s
      timeout: 10s
      # A new version first migrates the database.
      start_period: 10m
      start_interval: 2s
    deploy:
      resources: {limits: {memory: 512M}}
      # Nobody calls this service by its name before it is healthy.
      labels: {cloudlet.early-name: "no"}

volumes:
  gitea-data:
