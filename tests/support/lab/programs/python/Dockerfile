# Debian's Python in the place of python:3.15-slim. It has the guestbook's wheels, so that builds need no network.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        python3-venv >/dev/null \
    && rm -rf /var/lib/apt/lists/*
RUN python3 -m venv /opt/python
ENV PATH=/opt/python/bin:$PATH
COPY certificates.crt /
RUN pip download --quiet --no-cache-dir --cert /certificates.crt --dest /wheels \
    flask~=3.1 gunicorn~=27.0 pg8000~=1.31 humanize
ENV PIP_NO_INDEX=1 PIP_FIND_LINKS=/wheels
