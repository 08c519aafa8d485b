# registry.sh, in the container cloudlet-registry, which has the programs of the image registry:3.
# It runs three processes, because a registry that is a cache accepts no images. One lets phones pull
# built images, and nobody can push there. One accepts pushes, and listens on the phone itself only. One
# is the cache of UPSTREAM, with at most CACHE_KB.
# shellcheck shell=sh
set -eu

ROOT=/var/lib/registry

# config NAME FOLDER PORT STORAGE REST
config() {
	cat >"/tmp/$1.yml" <<-END
		version: 0.1
		log: {level: error, accesslog: {disabled: true}}
		storage:
		  filesystem: {rootdirectory: $ROOT/$2}
		  delete: {enabled: true}
		  $4
		http: {addr: ":$3"}
		$5
	END
}

# Deletes the oldest images of the cache until a quarter is free. If a phone needs one again, the cache
# downloads it again.
trim() {
	used=$(du -sk "$ROOT/cache" | cut -f 1)
	[ "$used" -gt "$CACHE_KB" ] || return 0
	echo "the cache holds $used KB of $CACHE_KB: its oldest images go"
	# On a 32-bit phone, BusyBox's stat prints a time after January 2038 as a negative number.
	find "$ROOT/cache" -path '*/blobs/*' -name data -exec stat -c '%Y %n' {} + |
		awk '$1 < 0 { $1 = sprintf("%.0f", $1 + 4294967296) } 1' | sort -n |
		while [ "$used" -gt $((CACHE_KB * 3 / 4)) ] && read -r _ file; do
			size=$(du -sk "$file" | cut -f 1)
			rm -rf "${file%/data}"
			used=$((used - size))
		done
}

main() {
	mkdir -p "$ROOT/images" "$ROOT/cache"
	config images images "$IMAGES_PORT" 'maintenance: {readonly: {enabled: true}}' ''
	config push images "$PUSH_PORT" '' ''
	# By default, the cache gives a layer up after five minutes, which is too short for a slow wifi.
	# Without ttl, it deletes each layer after seven days.
	config cache cache "$CACHE_PORT" '' "proxy: {remoteurl: \"$UPSTREAM\", cachewritetimeout: 1h, ttl: 0}"
	trap 'trap - TERM; kill 0; exit 0' TERM INT
	registry serve /tmp/images.yml &
	images=$!
	registry serve /tmp/push.yml &
	push=$!
	# Without internet, the cache does not start, and the phones download images themselves.
	while :; do
		registry serve /tmp/cache.yml || true
		sleep 10
	done &
	while :; do
		sleep "${EVERY_SECONDS:-20}" &
		wait $!
		# If one process ends, Docker restarts the whole container.
		for pid in $images $push; do kill -0 "$pid" || exit 1; done
		trim
	done
}

main "$@"
