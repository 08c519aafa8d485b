# What stacks/tunnel_ssh.yml uses of its image: OpenSSH's client, and BusyBox as the shell.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends openssh-client busybox \
    && rm -rf /var/lib/apt/lists/* \
    && ln -s /usr/bin/busybox /usr/local/bin/sh
