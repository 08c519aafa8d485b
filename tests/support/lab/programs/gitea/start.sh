#!/bin/sh
# As in the public image, each variable GITEA__SECTION__KEY becomes a setting.
set -eu
settings=/data/gitea/conf/app.ini
install -d -o git /data/git /data/gitea /data/gitea/conf
if [ ! -e "$settings" ]; then
	printf '[database]\nPATH = /data/gitea/gitea.db\n[security]\nSECRET_KEY = %s\n' "$SECRET_KEY" >"$settings"
	env | sed -n 's/^GITEA__\([a-z]*\)__\(.*\)/[\1]\n\2/p' >>"$settings"
	chown git "$settings"
fi
exec su-exec git gitea web
