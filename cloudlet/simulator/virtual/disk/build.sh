#!/bin/sh
# build.sh OUT MIRROR: builds the virtual phone's disk, kernel and initrd from Debian's packages, as root.
# OUT gets disk.img, vmlinuz and initrd; MIRROR is the Debian mirror that this computer uses, or empty.
set -eu
out=$1 mirror=$2
here=$(cd "$(dirname "$0")" && pwd)
export here
root=$out/root
phone=systemd-sysv,libpam-systemd,dbus,polkitd,kmod,procps,linux-image-amd64,initramfs-tools,zstd
phone=$phone,openssh-server,sudo,network-manager,wpasupplicant,wireless-regdb,nftables,iptables
phone=$phone,iproute2,iputils-ping,ca-certificates,busybox-static,docker.io,docker-cli,keepalived,ipvsadm,wireguard-tools
# For backups and failover. The phone reaches no package server.
phone=$phone,attr,btrfs-progs,openssh-client,python3
air=iw,hostapd,dnsmasq-base,docker-registry
images=caddy,nginx,postgresql

rm -rf --one-file-system "$root"
trap 'rm -rf --one-file-system "$root"' EXIT
# rootfs/ is copied before the packages are installed, so that the initrd is built only once, with its settings.
# shellcheck disable=SC2016
mmdebstrap --variant=minbase --mode=root --components=main --quiet --include="$phone,$air,$images" \
	--aptopt='APT::Install-Recommends "false"' --dpkgopt=force-confold --dpkgopt=force-unsafe-io \
	--essential-hook='tar -C "$here/rootfs" --owner=0 --group=0 --mode=u=rwX,go=rX -c . | tar -C "$1" -x' \
	--customize-hook='cp "$here/setup.sh" "$here/images.sh" "$here/publish.sh" "$1/tmp/"' \
	--customize-hook='chroot "$1" sh /tmp/setup.sh' \
	trixie "$root" ${mirror:+"deb $mirror trixie main"}

cp -L "$root"/boot/vmlinuz-* "$out/vmlinuz"
cp -L "$root"/boot/initrd.img-* "$out/initrd"
rm -f "$out/disk.img"
truncate -s 6G "$out/disk.img"
mkfs.ext4 -q -F -E lazy_itable_init=1 -d "$root" "$out/disk.img"
# The owner of the checkout starts the phone.
chown "$(stat -c %u:%g "$here")" "$out/vmlinuz" "$out/initrd" "$out/disk.img"
