# An Otter Wiki from PyPI, with the port, the folder, the user and the programs of the public image.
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
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        curl supervisor >/dev/null \
    && rm -rf /var/lib/apt/lists/*
COPY start.sh /
COPY supervisord.conf /etc/supervisor/conf.d/
ENV FLASK_APP=otterwiki.server OTTERWIKI_SETTINGS=/app-data/settings.cfg
ENTRYPOINT ["sh", "/start.sh"]
CMD ["supervisord", "-c", "/etc/supervisor/supervisord.conf"]
