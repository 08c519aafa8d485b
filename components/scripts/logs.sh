# logs.sh OPTIONS LIST...: prints the logs of all lists at once, and those in one list in their order. A list has a
# service, or ids of tasks; `old:` marks an ended task. The script comes in the command line, because its standard
# input shows that the reader is still there: without a terminal, nothing else ends a quiet `docker service logs`.
# shellcheck shell=sh

# print_logs OPTIONS LIST
print_logs() {
	local status=0
	local source
	trap 'kill "$!"; exit' TERM
	for source in $2; do
		# shellcheck disable=SC2086 # a list of options
		docker service logs $1 "${source#old:}" &
		case $source in
		# In a crash loop, Swarm deletes the oldest task every few seconds.
		old:*) wait "$!" || true ;;
		*) wait "$!" || status=$? ;;
		esac
	done
	return "$status"
}

main() {
	local options="$1"
	local readers=''
	local status=0
	local list reader watcher
	shift
	for list; do
		print_logs "$options" "$list" &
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
