# logs.sh OPTIONS SERVICE...: prints the logs of these services. It comes in the command line, because its standard
# input shows that the reader is still there: without a terminal, nothing else ends a quiet `docker service logs`.
# shellcheck shell=sh

main() {
	local options="$1"
	local readers=''
	local status=0
	local service reader watcher
	shift
	for service; do
		# shellcheck disable=SC2086 # a list of options
		docker service logs $options "$service" &
		readers="$readers $!"
	done
	# A job in the background has no standard input, so it gets ours as descriptor 3.
	exec 3<&0
	if ! read -r _ <&3; then
		# shellcheck disable=SC2086 # a list of processes
		kill $readers
	fi >/dev/null 2>&1 &
	watcher=$!
	for reader in $readers; do
		wait "$reader" || status=$?
	done
	kill "$watcher" 2>/dev/null
	return "$status"
}

main "$@"
