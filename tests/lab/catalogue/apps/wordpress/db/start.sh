# shellcheck shell=sh
set -eu
install -d -o mysql /run/mysqld /var/lib/mysql
[ -d /var/lib/mysql/mysql ] || mariadb-install-db --user=mysql --skip-test-db
cat >/run/mysqld/init.sql <<END
CREATE DATABASE IF NOT EXISTS wordpress;
GRANT ALL ON wordpress.* TO wordpress IDENTIFIED BY '$DB_PASSWORD';
END
exec mariadbd --user=mysql --init-file=/run/mysqld/init.sql
