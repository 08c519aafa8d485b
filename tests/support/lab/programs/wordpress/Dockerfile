# Debian's WordPress, with the variables and the commands of the public image.
ARG BASE=debian:trixie-slim
FROM ${BASE}
# Without php-curl, WordPress calls itself without naming the host in TLS.
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        apache2 curl libapache2-mod-php php-curl wordpress >/dev/null \
    && rm -rf /var/lib/apt/lists/* /var/www/html/*
COPY config.php /usr/src/wp-config.php
COPY copy.sh /usr/local/bin/docker-ensure-installed.sh
COPY start.sh /usr/local/bin/apache2-foreground
WORKDIR /var/www/html
CMD ["docker-ensure-installed.sh", "apache2-foreground"]
