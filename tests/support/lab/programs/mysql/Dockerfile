# Debian's MariaDB, with the variables of the public image of MySQL.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        mariadb-server >/dev/null \
    && rm -rf /var/lib/apt/lists/* /var/lib/mysql/*
RUN ln -sf mariadb-admin /usr/bin/mysqladmin
COPY start.sh /
ENTRYPOINT ["sh", "/start.sh"]
