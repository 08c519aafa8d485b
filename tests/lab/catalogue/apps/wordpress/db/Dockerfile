FROM debian:trixie-slim
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        mariadb-server >/dev/null \
    && rm -rf /var/lib/apt/lists/* /var/lib/mysql/*
COPY start.sh /
CMD ["sh", "/start.sh"]
