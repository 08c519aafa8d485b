# Debian's WordPress, with the variables and the commands of the public image.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        apache2 libapache2-mod-php wordpress >/dev/null \
    && rm -rf /var/lib/apt/lists/*
# As in the public image. Without curl, WordPress calls itself without naming the host in TLS.
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        php-curl >/dev/null \
    && rm -rf /var/lib/apt/lists/*
RUN sed -i 's|/var/www/html|/usr/share/wordpress|' /etc/apache2/sites-available/000-default.conf
COPY config.php /etc/wordpress/config-default.php
COPY start.sh /usr/local/bin/docker-entrypoint.sh
CMD ["docker-entrypoint.sh"]
