# shellcheck shell=sh
set -eu
install -d -o mysql /run/mysqld /var/lib/mysql
[ -d /var/lib/mysql/mysql ] || mariadb-install-db --user=mysql --skip-test-db
cat >/run/mysqld/init.sql <<END
CREATE DATABASE IF NOT EXISTS $MYSQL_DATABASE;
GRANT ALL ON *.* TO root IDENTIFIED BY '$MYSQL_ROOT_PASSWORD';
END
exec mariadbd --user=mysql --bind-address=0.0.0.0 --skip-name-resolve \
	--init-file=/run/mysqld/init.sql "$@"
