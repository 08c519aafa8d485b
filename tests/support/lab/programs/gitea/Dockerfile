# conda-forge's Gitea, with the port, the folder, the users and the programs of the public image.
ARG BASE=debian:trixie-slim
FROM ${BASE} AS packages
COPY certificates.crt micromamba /
RUN /micromamba create -qy -p /opt/conda -c conda-forge --ssl-verify /certificates.crt \
    --no-deps gitea=1.25.5

FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        curl git gosu s6 >/dev/null \
    && rm -rf /var/lib/apt/lists/*
RUN useradd --uid 1000 --home-dir /data/git git && ln -s /usr/sbin/gosu /usr/local/bin/su-exec
COPY --from=packages /opt/conda/bin/gitea /usr/local/bin/gitea
COPY start.sh /etc/s6/gitea/run
ENV USER=git GITEA_CUSTOM=/data/gitea GITEA_WORK_DIR=/data/gitea
CMD ["s6-svscan", "/etc/s6"]
