# logs.sh OPTIONS SERVICE...: prints the logs of these services. It comes in the command line, because its standard
# input shows that the reader is still there: without a terminal, nothing else ends a quiet `docker service logs`.
# shellcheck shell=sh disable=SC2086

main() {
	options=$1 readers='' status=0
	shift
	for service; do
		docker service logs $options "$service" &
		readers="$readers $!"
	done
	exec 3<&0
	{ read -r _ <&3 || kill $readers; } >/dev/null 2>&1 &
	watcher=$!
	for reader in $readers; do wait "$reader" || status=$?; done
	kill "$watcher" 2>/dev/null
	return "$status"
}

main "$@"
