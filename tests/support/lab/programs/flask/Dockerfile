# Flask and gunicorn, for code that a compose file mounts. Like python:3.15-slim, it has no curl.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        python3-flask gunicorn >/dev/null \
    && rm -rf /var/lib/apt/lists/*
