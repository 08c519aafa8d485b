# A simulated phone: a bare OS with Docker installed, neither running nor enabled.
# /usr/local/lib/phone/packages has the files of Docker, restic and btrfs-progs once more, as hard links, for
# phones on which they are yet to be installed.
ARG BASE=debian:trixie-slim
FROM ${BASE}
# The first step differs from the registry image's. Otherwise Docker's cache may take this step for that
# image's second build, and then misses the steps after it.
CMD ["/usr/local/sbin/phone-init"]
ENV DEBIAN_FRONTEND=noninteractive
# policy-rc.d keeps packages from starting services while the image is built. libpam-systemd can't be
# installed beside OpenRC, though its module only waits for systemd.
RUN printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d \
 && apt-get update -q \
 && apt-get install -y -q --no-install-recommends \
      openrc systemd systemd-oomd dbus openssh-server sudo sudo-rs opendoas docker.io docker-cli crun restic btrfs-progs \
      attr e2fsprogs network-manager dnsmasq-base python3-gi gir1.2-glib-2.0 \
      avahi-daemon avahi-utils keepalived iproute2 iptables nftables iputils-ping kmod procps busybox curl ca-certificates faketime \
      wireguard-tools wireguard-go \
 && cd /tmp && apt-get download -q libpam-systemd && dpkg -x libpam-systemd_*.deb / && rm *.deb \
 && carry() { name=$1; shift; mkdir -p "/usr/local/lib/phone/packages/$name"; \
      dpkg -L "$@" | while read -r file; do \
        [ ! -f "$file" ] || cp -al --parents "$file" "/usr/local/lib/phone/packages/$name"; done; } \
 && carry docker docker.io docker-cli containerd runc tini && carry restic restic && carry btrfs-progs btrfs-progs \
 && rm -f /usr/sbin/policy-rc.d && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb
# What must differ between phones is made at a phone's first boot, not here.
RUN rm -f /etc/ssh/ssh_host_* /etc/machine-id /var/lib/dbus/machine-id /etc/runlevels/*/* \
 && groupadd --system wheel && sed -i 's/^%sudo/%wheel/' /etc/sudoers \
 && useradd -m -u 10000 -s /bin/sh -G audio,netdev,plugdev,video,wheel cloudlet \
 && echo 'cloudlet:1234' | chpasswd \
 && dpkg-divert --quiet --rename --divert /usr/libexec/date --add /usr/bin/date
COPY rootfs/ /
RUN chmod 755 /etc/init.d/avahi-daemon /etc/init.d/docker /etc/init.d/networkmanager \
      /usr/bin/date /usr/local/sbin/phone-init /usr/local/lib/phone/kind /usr/local/lib/phone/programs \
 && find /usr/local/lib/phone/kinds -type f \( -path '*/*bin/*' -o -path '*/libexec/*' -o -path '*/init.d/*' \) \
      -exec chmod 755 {} + \
 && chmod 644 /etc/ssh/sshd_config.d/phone.conf \
 && cp -a --parents /etc/init.d/docker /usr/local/lib/phone/packages/docker \
 && /usr/local/lib/phone/programs keep
ENV PATH=/opt/debian:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# Docker's overlay file system can't lie on the container's own.
VOLUME /var/lib/containerd
