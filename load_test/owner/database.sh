# The program of each version of the campaign's database. It marks the data with its SCHEMA, and refuses that of a later
# version. So a round fails if an update has let an old version start on migrated data.
# shellcheck shell=sh
mark=$PGDATA/schema
if [ "$(cat "$mark" 2>/dev/null || echo 0)" -gt "$SCHEMA" ]; then
	echo "error: version $SCHEMA refuses the data of version $(cat "$mark")"
	exit 1
fi
if [ -s "$PGDATA/PG_VERSION" ]; then
	echo "$SCHEMA" >"$mark"
	sync "$mark"
fi
if [ -n "${DIES_AFTER-}" ]; then
	(sleep "$DIES_AFTER" && kill -INT 1) &
fi
exec docker-entrypoint.sh postgres
