#!/bin/sh
# alpine-busybox.sh /PATH/FILE: builds Debian's source package of BusyBox, linked with Debian's musl, with the options of
# Alpine's main/busybox/busyboxconfig. It lacks Alpine's patches. Only slow tests need it, and it compiles for minutes.
# It needs gcc, make, dpkg-dev and the kernel's headers, and installs nothing, so it needs no root.
set -eu
target=$1

# How Alpine differs from BusyBox's defconfig. Alpine links dynamically, but this computer has no musl.
ON='STATIC NC_110_COMPAT LOCALE_SUPPORT UNICODE_USING_LOCALE UNICODE_COMBINING_WCHARS UNICODE_WIDE_WCHARS
UNICODE_PRESERVE_BROKEN FEATURE_UNIX_LOCAL VERBOSE_RESOLUTION_ERRORS FEATURE_SEAMLESS_Z FEATURE_MOUNT_HELPERS INOTIFYD RFKILL
ASH_BASH_SOURCE_CURDIR BBCONFIG'
OFF='INCLUDE_SUSv2 FEATURE_SUID_CONFIG FEATURE_TAR_TO_COMMAND FEATURE_SPLIT_FANCY FEATURE_FIND_AMIN FEATURE_FIND_CMIN
FEATURE_FIND_SAMEFILE FEATURE_PREFER_IPV4_ADDRESS FEATURE_WGET_OPENSSL USE_BB_PWD_GRP USE_BB_SHADOW
SHA1_HWACCEL SHA256_HWACCEL MODPROBE_SMALL ASCII BASE32 BOOTCHARTD CHAT CHPST CHRT CONSPY CRC32 CTTYHACK DEVMEM DHCPRELAY DNSD
DPKG DPKG_DEB DUMPLEASES ED ENVDIR ENVUIDGID FAKEIDENTD FDFORMAT FGCONSOLE FREERAMDISK FSCK_MINIX FSFREEZE FTPD FTPGET FTPPUT
GETFATTR HDPARM HEXEDIT HTTPD HUSH SHELL_HUSH I2CDETECT I2CDUMP I2CGET I2CSET I2CTRANSFER IFPLUGD INETD LINUXRC LOGNAME LPD LPQ
LPR LSPCI LSSCSI MAKEDEVS MAN MIM MKE2FS MKFS_EXT2 MKFS_MINIX MT PATCH POPMAILDIR POWERTOP READPROFILE RESUME RPM RPM2CPIO
RTCWAKE RUN_INIT RUNLEVEL RUNSV RUNSVDIR RX SCRIPT SCRIPTREPLAY SEEDRNG SETARCH SETFATTR SETUIDGID SMEMCAP SOFTLIMIT SSL_CLIENT
START_STOP_DAEMON SULOGIN SV SVC SVLOGD SVOK TASKSET TC TCPSVD TELNET TELNETD TFTP TFTPD TS TSORT UBIATTACH UBIDETACH UBIMKVOL
UBIRENAME UBIRMVOL UBIRSVOL UBIUPDATEVOL UDHCPD UDPSVD UEVENT USERS W WALL XZ'

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM
cd "$scratch"
mkdir -p lists/partial cache sources

# The system's own sources, each also for source packages.
for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources; do
	if [ -f "$file" ]; then
		sed 's/^Types:.*/Types: deb deb-src/; /^deb-src /d; /^deb /{p;s/^deb/deb-src/;}' "$file" >"sources/${file##*/}"
	fi
done

packages() {
	apt-get -qq -o "Dir::State::Lists=$scratch/lists" -o "Dir::Cache=$scratch/cache" -o Dir::Etc::SourceList=/dev/null \
		-o "Dir::Etc::SourceParts=$scratch/sources" -o "APT::Sandbox::User=$(id -un)" -o Acquire::Languages=none "$@"
}

# A source that fails may be one that we do not need.
packages update || true
packages download musl-dev
packages source busybox >/dev/null
dpkg-deb --extract musl-dev_*.deb musl

# musl's own wrapper for gcc expects musl in /usr. The kernel's headers need a folder without glibc's.
sed "s#/usr/#$scratch/musl/usr/#g" musl/usr/lib/*/musl-gcc.specs >specs
mkdir kernel
ln -s /usr/include/linux /usr/include/asm-generic /usr/include/mtd "/usr/include/$(gcc -print-multiarch)/asm" kernel
compiler="gcc -specs $scratch/specs -idirafter $scratch/kernel"

cd busybox-*/
make defconfig >/dev/null 2>&1
for option in $ON; do
	sed -i "s/^# CONFIG_$option is not set/CONFIG_$option=y/" .config
done
for option in $OFF; do
	sed -i "s/^CONFIG_$option=y/# CONFIG_$option is not set/" .config
done
sed -i 's/^\(CONFIG_FEATURE_COPYBUF_KB\)=.*/\1=64/; s/^\(CONFIG_LAST_SUPPORTED_WCHAR\)=.*/\1=1114111/' .config
yes '' | make oldconfig >/dev/null 2>&1
if ! make -j "$(nproc)" "CC=$compiler" busybox >log 2>&1; then
	grep -E 'error|undefined' log | tail -n 30 >&2
	exit 1
fi
mkdir -p "${target%/*}"
cp busybox "$target.part"
mv "$target.part" "$target"
