# conda-forge's code-server, with the port, the folder and the curl of the public image.
ARG BASE=debian:trixie-slim
FROM ${BASE} AS packages
COPY certificates.crt micromamba /
RUN /micromamba create -qy -p /opt/conda -c conda-forge --ssl-verify /certificates.crt \
        code-server=4.114.0 \
    && rm -rf /opt/conda/include /opt/conda/lib/node_modules

FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        curl >/dev/null \
    && rm -rf /var/lib/apt/lists/*
RUN useradd --uid 1000 --create-home coder
COPY --from=packages /opt/conda /opt/conda
USER coder
ENV PATH=/opt/conda/bin:$PATH
CMD ["code-server", "--bind-addr=0.0.0.0:8080", "--disable-telemetry", "--disable-update-check"]
