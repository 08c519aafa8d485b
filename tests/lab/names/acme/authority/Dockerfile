# Pebble, its DNS server, a DNS provider's API, and a resolver. tests/support/lab/acme.py compiles the first two.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends python3 unbound busybox \
    && rm -rf /var/lib/apt/lists/*
COPY . /
ENTRYPOINT ["python3", "/internet.py"]
