# daemon_json.sh PHONE read|write|reload|leave, as root; the new text is in CONTENT, in a line before this
# text.
# read prints Docker's configuration file. write replaces it and restarts Docker; if Docker does not run
# with it, the old file comes back. reload replaces it without a restart, which would stop the phone's
# tasks; Docker reads some keys that way. leave replaces it for restore.sh, which restarts or stops Docker.
# Nothing is written if the phone now has another name in its lab.
# shellcheck shell=sh

REJOIN_SECONDS=60
FILE=/etc/docker/daemon.json
BEFORE=$FILE.before
ADVICE="If Docker's flags set one of these keys, too, remove the flag from DOCKER_OPTS in\
 /etc/conf.d/docker, or from Docker's systemd unit"

# Whether Docker accepts FILE.new together with its present flags: it refuses a key that a flag sets, too.
# Prints its reason if not. Docker before version 23 has no such check.
is_accepted() {
	local said
	# shellcheck disable=SC2016 # the inner shell expands it
	local validate='[ $# -eq 0 ] || shift; exec dockerd --validate --config-file "$0" "$@"'
	if said=$(docker_command_line | xargs -0 sh -c "$validate" "$FILE.new" 2>&1); then
		return 0
	fi
	if contains "$said" 'unknown flag: --validate'; then
		return 0
	fi
	printf '%s\n' "$said"
	return 1
}

# Writes CONTENT to FILE.new, and fails if Docker refuses it.
prepare() {
	local said
	mkdir -p "${FILE%/*}"
	umask 022
	# A copy first, so that the file keeps its owner and mode.
	if [ -e "$FILE" ]; then
		cp -p "$FILE" "$FILE.new"
	fi
	printf '%s' "$CONTENT" >"$FILE.new"
	if have dockerd && ! said=$(is_accepted); then
		rm -f "$FILE.new"
		die "Docker refuses cloudlet's settings for $FILE, so the file stays as it is:" \
			"$(printf '%s' "$said" | sed 's/[.]new:/:/'). $ADVICE"
	fi
}

# Restores the old file, and starts Docker with it.
go_back() {
	local said
	said=$(docker_last_words)
	if [ -e "$BEFORE" ]; then
		mv "$BEFORE" "$FILE"
	else
		rm -f "$FILE"
	fi
	docker_restart || die "Docker does not start, neither with the new $FILE nor with the old one, which is back." \
		"The last lines of its log: $(docker_last_words)"
	die "Docker did not start with the new $FILE, so the old one is back. The last lines of its log: $said. $ADVICE"
}

# Makes CONTENT the file; without content there is none.
put() {
	if [ -n "$CONTENT" ]; then
		mv "$FILE.new" "$FILE"
	else
		rm -f "$FILE"
	fi
}

replace() {
	rm -f "$BEFORE"
	if [ -n "$CONTENT" ]; then
		prepare
	fi
	if [ -e "$FILE" ]; then
		cp -p "$FILE" "$BEFORE"
	fi
	put
	if service_do status docker; then
		docker_restart || go_back
		rm -f "$BEFORE"
		wait_for "$REJOIN_SECONDS" docker_is_back_in_swarm ||
			die "Docker did not come back to the swarm within $REJOIN_SECONDS s after its restart"
	fi
	rm -f "$BEFORE"
}

reload() {
	local pid
	prepare
	mv "$FILE.new" "$FILE"
	for pid in $(pidof dockerd); do
		kill -HUP "$pid"
	done
}

leave() {
	if [ -n "$CONTENT" ]; then
		prepare
	fi
	put
	if service_do status docker && [ -d "$CLOUDLET_DIR" ]; then
		: >"$DOCKER_RESTART_DUE"
	fi
}

main() {
	if [ "$2" != read ] && has_different_name "$1"; then
		return 0
	fi
	case $2 in
	read) cat "$FILE" 2>/dev/null || true ;;
	write) replace ;;
	reload) reload ;;
	leave) leave ;;
	esac
}

main "$@"
