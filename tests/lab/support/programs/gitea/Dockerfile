# conda-forge's Gitea, with the port and the folder of the public image.
ARG BASE=debian:trixie-slim
FROM ${BASE} AS packages
COPY certificates.crt micromamba /
RUN /micromamba create -qy -p /opt/conda -c conda-forge --ssl-verify /certificates.crt \
    --no-deps gitea=1.25.5

FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        busybox git wget >/dev/null \
    && rm -rf /var/lib/apt/lists/*
# The template's health check needs Alpine's wget, because GNU's --spider sends HEAD.
RUN ln -s /usr/bin/busybox /usr/local/bin/wget
RUN useradd --uid 1000 --home-dir /data/git git && install -d -o git /data /data/git
COPY --from=packages /opt/conda /opt/conda
USER git
ENV USER=git
CMD ["/opt/conda/bin/gitea", "web", "--work-path", "/data/gitea"]
