# Prometheus, Alertmanager or node exporter for the lab, where the public image cannot be pulled: the
# program out of Debian's package, started as in the public image, and beside it BusyBox, as there.
ARG BASE=debian:trixie-slim
FROM ${BASE}
ARG PACKAGE

# Not installed, because the package wants the scripts of Prometheus's page.
RUN cd /tmp \
    && apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends busybox-static \
    && apt-get download -qq ${PACKAGE} \
    && dpkg-deb --extract ${PACKAGE}_*.deb package \
    && mv package/usr/bin/${PACKAGE} /usr/bin/${PACKAGE#prometheus-} \
    && cp -r package/usr/share/. /usr/share \
    && ln -s ${PACKAGE#prometheus-} /usr/bin/program \
    && for name in $(busybox --list); do ln -s /bin/busybox "/usr/local/bin/$name"; done \
    && ln -sf /usr/bin/program "/usr/local/bin/$(echo ${PACKAGE#prometheus-} | tr - _)" \
    && rm -rf /tmp/* /usr/share/doc /usr/share/man /var/lib/apt/lists/* /var/cache/apt

LABEL cloudlet.lab.stand-in="Debian's program for an image of docker.io/prom"
USER nobody
ENTRYPOINT ["/usr/bin/program"]
