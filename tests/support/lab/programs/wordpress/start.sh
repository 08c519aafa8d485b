#!/bin/sh
# shellcheck disable=SC1091
. /etc/apache2/envvars
mkdir -p "$APACHE_RUN_DIR"
exec apache2 -DFOREGROUND
