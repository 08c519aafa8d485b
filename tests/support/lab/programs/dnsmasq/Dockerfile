# Debian's dnsmasq, on which Pi-hole is built. It asks no other server.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        dnsmasq-base >/dev/null \
    && rm -rf /var/lib/apt/lists/*
ENTRYPOINT ["dnsmasq", "--keep-in-foreground", "--no-resolv", "--log-queries", "--log-facility=-"]
