# Debian's Syncthing, with two devices that share /data: start it with --home=/phone or --home=/laptop.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        syncthing busybox >/dev/null \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt /usr/share/doc
ENV STNOUPGRADE=1 STNODEFAULTFOLDER=1
COPY config.xml /
# `generate` only writes files. Its configuration is replaced before Syncthing ever starts.
RUN identity() { syncthing generate --home="/$1" --skip-port-probing 2>&1 | grep -oE '([A-Z0-9]{7}-){7}[A-Z0-9]{7}'; } \
    && phone=$(identity phone) && laptop=$(identity laptop) \
    && sed "s/PHONE/$phone/; s/LAPTOP/$laptop/" /config.xml | tee /phone/config.xml >/laptop/config.xml \
    && mkdir -p /data/.stfolder
ENTRYPOINT ["syncthing", "serve", "--no-browser", "--no-restart"]
