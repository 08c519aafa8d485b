# An Otter Wiki from PyPI, with the port and the folder of the public image.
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
    gunicorn otterwiki==2.26.1
COPY start.sh /
CMD ["sh", "/start.sh"]
