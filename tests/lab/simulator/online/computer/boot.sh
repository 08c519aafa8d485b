#!/bin/sh
# Prepares the container for a Docker engine, and starts its own GitHub, Docker Hub and mirror.
set -eu
cd /srv

for folder in /sys/fs/cgroup /sys/fs/cgroup/* /proc/sys; do
	if mountpoint -q "$folder"; then mount -o remount,bind,rw "$folder"; fi
done
# On cgroup v2, a group with processes cannot give controllers to its children.
if [ -f /sys/fs/cgroup/cgroup.controllers ]; then
	mkdir /sys/fs/cgroup/init
	while read -r process; do
		echo "$process" >/sys/fs/cgroup/init/cgroup.procs
	done </sys/fs/cgroup/cgroup.procs
	sed -E 's/[^ ]+/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
fi

# These names lead to loopback, also for the phones, so no pull can reach a public registry.
# Docker gives its containers no name server on loopback, so this one has the computer's address.
cp /etc/resolv.conf upstream.conf
own=/docker.io/docker.com/github.com/githubusercontent.com/pulumi.com/
dnsmasq --resolv-file=/srv/upstream.conf --local="$own" --address="${own}127.0.0.1"
echo "nameserver $(hostname -I | cut -d ' ' -f 1)" >/etc/resolv.conf

openssl req -x509 -newkey rsa:2048 -noenc -days 1 -subj /CN=test -keyout key.pem -out public.crt \
	-addext 'subjectAltName=DNS:github.com,DNS:*.github.com,DNS:get.pulumi.com,DNS:*.docker.io'
# The outer computer may reach the package registries through a cache with its own authority.
cp public.crt outer.crt /usr/local/share/ca-certificates/
update-ca-certificates
printf '[global]\ncert = /etc/ssl/certs/ca-certificates.crt\n' >/etc/pip.conf

docker-registry serve registry.yml >registry.log 2>&1 &
curl -fsS --retry 20 --retry-delay 1 --retry-connrefused http://127.0.0.1:5101/v2/
python3 add_platforms.py "$@"
python3 servers.py >servers.log 2>&1 &
curl -fsS --retry 20 --retry-delay 1 --retry-connrefused http://127.0.0.1:5100/v2/
