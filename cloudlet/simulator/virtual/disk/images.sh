#!/bin/sh
# images.sh STORAGE: puts BusyBox and Caddy into a registry's storage, as images made of this machine's
# programs. The registry then serves them without having been pushed to.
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
	tar -C "$work/image" --owner=0 --group=0 -cf "$work/layer.tar" .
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

mkdir -p "$work/image/bin" "$work/image/etc" "$work/image/tmp"
chmod 1777 "$work/image/tmp"
cp "$(command -v busybox)" "$work/image/bin/busybox"
for name in $(busybox --list); do
	[ -e "$work/image/bin/$name" ] || ln -s busybox "$work/image/bin/$name"
done
echo 'root:x:0:0:root:/root:/bin/sh' >"$work/image/etc/passwd"
publish busybox 1

cp /usr/bin/caddy "$work/image/bin/caddy"
ldd /usr/bin/caddy | grep -o '/[^ ]*' | xargs cp -L --parents -t "$work/image"
# The tag that components/names/proxy.py asks for.
publish caddy 2.11.2-alpine
rm -rf "$work"
