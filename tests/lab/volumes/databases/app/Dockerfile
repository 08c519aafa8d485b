# Debian's MariaDB, Redis and SQLite with their default settings, and a client for all four databases.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN export DEBIAN_FRONTEND=noninteractive \
    && printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d \
    && apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends mariadb-server redis-server python3 \
        python3-psycopg2 python3-pymysql python3-redis > /dev/null \
    && mkdir -p /run/mysqld && chown mysql /run/mysqld \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt /usr/share/doc
COPY client.py sqlite_server.py /
