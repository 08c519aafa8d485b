#!/bin/sh
# As in the public image, the first start copies WordPress into the volume.
set -eu
if [ ! -e index.php ]; then
	find /usr/share/wordpress -xtype l -delete
	cp -RL /usr/share/wordpress/. .
	cp /usr/src/wp-config.php .
	chown -R www-data:www-data .
fi
exec "$@"
