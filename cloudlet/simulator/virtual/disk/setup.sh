#!/bin/sh
# setup.sh: runs inside the new disk and makes its Debian a phone that was just flashed.
set -eu
echo phone-1 >/etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 phone-1\n' >/etc/hosts
echo '/dev/vda / ext4 rw,noatime 0 1' >/etc/fstab
rm -f /etc/resolv.conf
# Made at the first boot.
: >/etc/machine-id

# As postmarketOS: user 10000 has a password, which sudo asks for, and nobody logs in as root.
useradd -m -u 10000 -s /bin/sh -G audio,netdev,plugdev,video,sudo cloudlet
# A stronger hash takes this slow machine seconds at each login and each sudo, and so does a user manager
# of systemd that is started anew.
echo 'cloudlet:1234' | chpasswd --crypt-method SHA512 --sha-rounds 1000
mkdir -p /var/lib/systemd/linger
touch /var/lib/systemd/linger/cloudlet
passwd --quiet --lock root

# NetworkManager reads no profile that others may read.
chmod 600 /etc/NetworkManager/system-connections/*
chmod 755 /usr/local/sbin/*

# Docker is installed and off, as everything that the phone does not need or the air starts itself.
systemctl --quiet disable docker.service docker.socket containerd.service docker-registry.service \
	caddy.service hostapd.service wpa_supplicant.service apt-daily.timer apt-daily-upgrade.timer \
	dpkg-db-backup.timer e2scrub_all.timer e2scrub_reap.service fstrim.timer \
	keepalived.service ipvsadm.service nginx.service postgresql.service
systemctl --quiet enable cable.service air.service door.service nftables.service ssh.service \
	NetworkManager.service
# What systemd else makes at the first boot, for minutes, is in the packages.
/usr/lib/systemd/systemd-update-done

sh /tmp/images.sh /var/lib/air/registry
rm -f /tmp/setup.sh /tmp/images.sh
