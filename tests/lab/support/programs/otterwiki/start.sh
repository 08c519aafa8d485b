# shellcheck shell=sh
set -eu
export OTTERWIKI_SETTINGS=/app-data/settings.cfg
if [ ! -e "$OTTERWIKI_SETTINGS" ]; then
	git init --quiet --initial-branch=main /app-data/pages
	cat >"$OTTERWIKI_SETTINGS" <<-END
		REPOSITORY = "/app-data/pages"
		SECRET_KEY = "$(cat /proc/sys/kernel/random/uuid)"
		SQLALCHEMY_DATABASE_URI = "sqlite:////app-data/users.db"
	END
fi
exec gunicorn --bind 0.0.0.0:80 --threads 4 --timeout 120 otterwiki.server:app
