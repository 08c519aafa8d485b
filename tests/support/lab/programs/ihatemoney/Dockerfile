# I hate money from PyPI, with the port, the folder and the entrypoint's path of the public image.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        git python3-venv >/dev/null \
    && rm -rf /var/lib/apt/lists/*
RUN python3 -m venv /opt/python
ENV PATH=/opt/python/bin:$PATH
COPY certificates.crt /
RUN pip install --quiet --no-cache-dir --no-compile --cert /certificates.crt \
    gunicorn ihatemoney==7.2.1
# Alpine's wget, and no curl.
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends busybox >/dev/null \
    && ln -s /usr/bin/busybox /usr/local/bin/wget \
    && rm -rf /var/lib/apt/lists/*
COPY settings.py /etc/ihatemoney/ihatemoney.cfg
COPY start.sh /src/conf/entrypoint.sh
ENTRYPOINT ["/src/conf/entrypoint.sh"]
