# Debian's SQLite with Python. tests/support/lab/sqlite_app.py makes server.py the entrypoint of each version.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        python3 >/dev/null \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt /usr/share/doc
COPY server.py /
