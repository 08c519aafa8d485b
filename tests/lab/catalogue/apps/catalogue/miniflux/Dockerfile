ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        dbconfig-no-thanks miniflux >/dev/null \
    && rm -rf /var/lib/apt/lists/*
USER nobody
CMD ["miniflux", "-c", "/etc/miniflux.conf"]
