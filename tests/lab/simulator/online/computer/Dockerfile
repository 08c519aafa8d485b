# A user's computer, without Docker and Go. Its python3 is too old for cloudlet. `owner` may use sudo, and `guest` may not.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d \
 && apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
      bsdutils ca-certificates curl git make openssh-client procps python3 sudo dnsmasq-base docker-registry \
 && rm -rf /var/lib/apt/lists/* \
 && useradd -m -G sudo owner && useradd -m guest && printf '%s:drawer\n' owner guest | chpasswd
COPY . /srv/
VOLUME /var/lib/docker
CMD ["sleep", "7200"]
