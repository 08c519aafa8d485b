# Caddy for the lab, where the public image cannot be pulled: Debian's package, with its folders as in
# the public image. It is the backport, because Caddy before 2.11.2 loses the body of a request that
# waits for its service.
ARG BASE=debian:trixie-slim
FROM ${BASE}

RUN cd /tmp \
    && mirror=$(apt-get indextargets --no-release-info --format '$(RELEASE) $(REPO_URI)' | sed -n 's/^trixie //p' | head -n 1) \
    && echo "deb $mirror trixie-backports main" >/etc/apt/sources.list.d/backports.list \
    && apt-get update -qq \
    && apt-get download -qq caddy/trixie-backports \
    && dpkg-deb --extract caddy_*.deb package \
    && mv package/usr/bin/caddy /usr/bin/caddy \
    && mkdir /config /data \
    && rm -rf /tmp/* /var/lib/apt/lists/* /var/cache/apt

LABEL cloudlet.lab.stand-in="Debian's program for docker.io/library/caddy"
ENV XDG_CONFIG_HOME=/config XDG_DATA_HOME=/data
CMD ["caddy", "run", "--config", "/etc/caddy/Caddyfile", "--adapter", "caddyfile"]
