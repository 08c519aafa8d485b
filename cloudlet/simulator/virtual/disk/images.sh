#!/bin/sh
# images.sh STORAGE: puts BusyBox, Caddy, nginx and PostgreSQL into a registry's storage, as images made of this
# machine's programs. The registry then serves them without having been pushed to.
set -eu
storage=$1/docker/registry/v2
work=$(mktemp -d)

digest_of() { sha256sum "$1" | cut -d ' ' -f 1; }

# keep FILE: a blob of the storage; prints its digest
keep() {
	digest=$(digest_of "$1")
	folder=$storage/blobs/sha256/$(printf %.2s "$digest")/$digest
	mkdir -p "$folder"
	cp "$1" "$folder/data"
	echo "$digest"
}

# link FOLDER DIGEST: the repository names a blob
link() {
	mkdir -p "$repository/$1"
	printf 'sha256:%s' "$2" >"$repository/$1/link"
}

# publish NAME TAG: what $work/image contains now
publish() {
	repository=$storage/repositories/library/$1
	tar -C "$work/image" --numeric-owner -cf "$work/layer.tar" .
	inner=$(digest_of "$work/layer.tar")
	gzip -fn1 "$work/layer.tar"

	printf '{"architecture":"%s","os":"linux","config":{"Cmd":["sh"],"Env":["PATH=/bin"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
		"$(dpkg --print-architecture)" "$inner" >"$work/config"
	layer=$(keep "$work/layer.tar.gz")
	config=$(keep "$work/config")
	kind=application/vnd.docker
	printf '{"schemaVersion":2,"mediaType":"%s","config":{"mediaType":"%s","size":%s,"digest":"sha256:%s"},"layers":[{"mediaType":"%s","size":%s,"digest":"sha256:%s"}]}' \
		"$kind.distribution.manifest.v2+json" \
		"$kind.container.image.v1+json" "$(stat -c %s "$work/config")" "$config" \
		"$kind.image.rootfs.diff.tar.gzip" "$(stat -c %s "$work/layer.tar.gz")" "$layer" >"$work/manifest"
	manifest=$(keep "$work/manifest")

	link "_layers/sha256/$config" "$config"
	link "_layers/sha256/$layer" "$layer"
	link "_manifests/revisions/sha256/$manifest" "$manifest"
	link "_manifests/tags/$2/current" "$manifest"
	link "_manifests/tags/$2/index/sha256/$manifest" "$manifest"
}

# begin [PROGRAM...]: $work/image then has only BusyBox, and these programs with their libraries
begin() {
	rm -rf "$work/image"
	mkdir -p "$work/image/bin" "$work/image/etc" "$work/image/tmp"
	chmod 1777 "$work/image/tmp"
	cp "$(command -v busybox)" "$work/image/bin/busybox"
	for name in $(busybox --list); do
		[ -e "$work/image/bin/$name" ] || ln -s busybox "$work/image/bin/$name"
	done
	grep -E '^(root|nobody|postgres):' /etc/passwd | sed 's/bash$/sh/' >"$work/image/etc/passwd"
	grep -E '^(root|nogroup|postgres):' /etc/group >"$work/image/etc/group"
	for program in "$@"; do
		{ echo "$program" && ldd "$program"; } | grep -o '/[^ ]*' | xargs cp -L --parents -t "$work/image"
		ln -s "$program" "$work/image/bin/"
	done
}

begin
publish busybox 1

begin /usr/bin/caddy
# The tag that components/names/proxy.py asks for.
publish caddy 2.11.2-alpine

begin /usr/sbin/nginx
mkdir -p "$work/image/var/lib/nginx" "$work/image/var/log/nginx" "$work/image/run"
publish nginx 1

# With an empty database in /data, because an emulated phone needs minutes to make one.
begin /usr/lib/postgresql/17/bin/postgres /usr/lib/postgresql/17/bin/psql
install -d -o postgres /tmp/data
TZ=GMT runuser -u postgres -- /usr/lib/postgresql/17/bin/initdb --no-sync --locale=C --auth=trust --wal-segsize=1 \
	--set 'listen_addresses=*' --set unix_socket_directories=/tmp /tmp/data >/dev/null
echo 'host all all all trust' >>/tmp/data/pg_hba.conf
mv /tmp/data "$work/image/data"
cp -r --parents /usr/share/postgresql/17/timezonesets "$work/image"
mkdir -p "$work/image/usr/lib/postgresql/17/lib" "$work/image/usr/share/zoneinfo"
publish postgres 17
rm -rf "$work"
