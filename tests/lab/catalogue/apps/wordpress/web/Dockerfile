FROM debian:trixie-slim
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        apache2 libapache2-mod-php wordpress >/dev/null \
    && rm -rf /var/lib/apt/lists/*
RUN sed -i 's|/var/www/html|/usr/share/wordpress|' /etc/apache2/sites-available/000-default.conf
CMD . /etc/apache2/envvars && mkdir -p "$APACHE_RUN_DIR" && exec apache2 -DFOREGROUND
