# Caddy for the lab, where the public image cannot be pulled: Debian's package, with its folders as in
# the public image.
ARG BASE=debian:trixie-slim
FROM ${BASE}

RUN cd /tmp \
    && apt-get update -qq \
    && apt-get download -qq caddy \
    && dpkg-deb --extract caddy_*.deb package \
    && mv package/usr/bin/caddy /usr/bin/caddy \
    && mkdir /config /data \
    && rm -rf /tmp/* /var/lib/apt/lists/* /var/cache/apt

LABEL cloudlet.lab.stand-in="Debian's program for docker.io/library/caddy"
ENV XDG_CONFIG_HOME=/config XDG_DATA_HOME=/data
CMD ["caddy", "run", "--config", "/etc/caddy/Caddyfile", "--adapter", "caddyfile"]
