#!/bin/sh
# build.sh OUT MIRROR, as root: builds disk.img, vmlinuz and initrd of the 32-bit ARM phone in OUT. MIRROR is this
# computer's Debian mirror, or empty.
# It only unpacks Debian's packages, and does the work of their install scripts itself. Running those scripts under
# emulation would take 15 minutes.
set -eu
out=$1 mirror=$2
here=$(cd "$(dirname "$0")" && pwd)
shared=$here/../disk
root=$out/root
packages=attr,tar,base-files,base-passwd,busybox,coreutils,util-linux,libc-bin,kmod,openrc,linux-image-armmp-lpae
packages=$packages,openssh-server,sudo,nftables,iptables,docker.io,docker-cli,docker-registry
# These satisfy dependencies that would otherwise pull in initramfs-tools and systemd.
packages=$packages,tiny-initramfs,systemd-standalone-sysusers
# A hash of 1234 with few rounds. The default would take seconds at each login and each sudo.
# shellcheck disable=SC2016 # not variables
PASSWORD_HASH='$6$rounds=1000$cloudlet$zx/yAR4lrAThoKE9wnk7j8F8z79iQ95vpPmwdVbeXdld3Afcbu2ZGnaa2ziGJIjbDkkKi6mkpnzbCh7j9Xwm7/'

# As on postmarketOS, the basic tools are BusyBox's.
link_programs() {
	for name in $(grep -v '^#' "$here/applets" | xargs); do
		rm -f "$root/usr/sbin/$name"
		ln -sf busybox "$root/usr/bin/$name"
	done
	for name in iptables iptables-save iptables-restore ip6tables ip6tables-save ip6tables-restore; do
		ln -s xtables-nft-multi "$root/usr/sbin/$name"
	done
	ln -s ../bin/busybox "$root/usr/sbin/init"
}

copy_settings() {
	rm "$root/etc/init.d"/* "$root/etc/pam.d"/*
	tar -C "$shared/rootfs" --owner=0 --group=0 --mode=u=rwX,go=rX -c etc/nftables.nft etc/nftables.d \
		etc/ssh etc/air/registry.yml usr/local/sbin/door | tar -C "$root" -x
	tar -C "$here/rootfs" --owner=0 --group=0 --mode=u=rwX,go=rX -c . | tar -C "$root" -x
	chmod 755 "$root/etc/init.d"/* "$root/usr/local/sbin"/*
	ln -s /etc/init.d/sshd "$root/etc/runlevels/default/"
	echo phone-1 >"$root/etc/hostname"
	printf '127.0.0.1 localhost\n127.0.1.1 phone-1\n' >"$root/etc/hosts"
	: >"$root/etc/resolv.conf"
}

# As on postmarketOS, user 10000 has a password, which sudo asks for, and root cannot log in.
add_users() {
	cat >"$root/etc/passwd" <<-END
		root:*:0:0::/root:/bin/sh
		sshd:*:100:65534::/run/sshd:/usr/sbin/nologin
		cloudlet:x:10000:10000::/home/cloudlet:/bin/sh
	END
	printf '%s\n' root:x:0: uucp:x:10: sudo:x:27:cloudlet docker:x:101: cloudlet:x:10000: >"$root/etc/group"
	(umask 077 && echo "cloudlet:$PASSWORD_HASH:::::::" >"$root/etc/shadow")
	install -d -o 10000 -g 10000 "$root/home/cloudlet"
}

# copy_busybox FOLDER: creates a root file system with only BusyBox
copy_busybox() {
	mkdir -p "$1/bin" "$1/lib" "$1/dev"
	install -d -m 1777 "$1/tmp"
	for library in ld-linux-armhf.so.3 libc.so.6 libresolv.so.2; do
		cp -L "$root/usr/lib/arm-linux-gnueabihf/$library" "$1/lib/"
	done
	cp "$root/usr/bin/busybox" "$1/bin/"
	find "$root/usr/bin" -lname busybox -exec cp -P -t "$1/bin" {} +
}

publish_registry_image() {
	copy_busybox "$out/image"
	cp "$root/usr/bin/docker-registry" "$out/image/bin/registry"
	sh "$shared/publish.sh" "$root/var/lib/air/registry" "$out/image" registry 3 arm v7
}

# Debian's kernel has the drivers of the disk as modules.
build_initrd() {
	version=$(ls "$root/usr/lib/modules")
	depmod -b "$root" "$version"
	copy_busybox "$out/initramfs"
	{
		printf '#!/bin/sh\nmount -t devtmpfs dev /dev\n'
		modprobe --dirname "$root" --set-version "$version" --config /dev/null --show-depends --all virtio_blk \
			crc32c_generic ext4 | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' | while read -r module; do
			cp "$module" "$out/initramfs/"
			# One of the CRC modules needs a newer processor, and fails.
			echo "busybox insmod /${module##*/} 2>/dev/null"
		done
		echo 'mount -t ext4 -o noatime /dev/vda /tmp && mount --move /dev /tmp/dev'
		echo 'exec busybox switch_root /tmp /sbin/init'
	} >"$out/initramfs/init"
	chmod 755 "$out/initramfs/init"
	(cd "$out/initramfs" && find . | cpio --quiet -o -H newc) >"$out/initrd"
}

clean_up() { rm -rf --one-file-system "$root" "$out/image" "$out/initramfs"; }

clean_up
trap clean_up EXIT
mmdebstrap --variant=extract --mode=root --architectures=armhf --skip=check/qemu --components=main --quiet \
	--include="$packages" --aptopt='APT::Install-Recommends "false"' --aptopt='Acquire::Languages "none"' \
	trixie "$root" ${mirror:+"deb $mirror trixie main"}
link_programs
copy_settings
add_users
publish_registry_image
build_initrd
cp "$root"/boot/vmlinuz-* "$out/vmlinuz"
rm -f "$out/disk.img"
truncate -s 6G "$out/disk.img"
mkfs.ext4 -q -F -d "$root" "$out/disk.img"
# The owner of the checkout starts the phone.
chown "$(stat -c %u:%g "$here")" "$out/vmlinuz" "$out/initrd" "$out/disk.img"
