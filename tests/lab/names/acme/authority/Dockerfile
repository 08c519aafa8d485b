# Pebble, its DNS server, and a DNS provider's API. support/acme.py compiles the first two.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends python3 && rm -rf /var/lib/apt/lists/*
COPY . /
ENTRYPOINT ["python3", "/internet.py"]
