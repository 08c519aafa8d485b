# Debian's Miniflux, with the port of the public image.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        dbconfig-no-thanks miniflux >/dev/null \
    && rm -rf /var/lib/apt/lists/*
USER nobody
ENV LISTEN_ADDR=0.0.0.0:8080 DISABLE_SCHEDULER_SERVICE=1
CMD ["miniflux"]
