# A pupil's laptop: a browser, and mDNS as Debian's desktops have it.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
        chromium libnss3-tools avahi-daemon libnss-mdns curl python3 \
    && sed -i 's/^#enable-dbus=yes/enable-dbus=no/' /etc/avahi/avahi-daemon.conf \
    && rm -rf /var/lib/apt/lists/*
CMD ["avahi-daemon"]
