# A rented server with Debian. It has Caddy already, because the simulated lab has no internet.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        openssh-server caddy curl iproute2 \
    && mkdir -p /run/sshd \
    && rm -rf /var/lib/apt/lists/*
CMD ["/usr/sbin/sshd", "-D", "-e"]
