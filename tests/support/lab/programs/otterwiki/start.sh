# shellcheck shell=sh
set -eu
if [ ! -e "$OTTERWIKI_SETTINGS" ]; then
	git init --quiet --initial-branch=main /app-data/pages
	cat >"$OTTERWIKI_SETTINGS" <<-END
		REPOSITORY = "/app-data/pages"
		SECRET_KEY = "$(cat /proc/sys/kernel/random/uuid)"
		SQLALCHEMY_DATABASE_URI = "sqlite:////app-data/users.db"
	END
fi
chown -R www-data:www-data /app-data
exec "$@"
