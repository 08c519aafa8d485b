# swarm_folder.sh take, swarm_folder.sh put FILE; as root.
# take prints Docker's swarm folder as a gzipped tar in base64, while Docker and its tasks run on.
# put restores the folder from such a tar, on a phone that is in no swarm, and deletes the tar.
# shellcheck shell=sh

ATTEMPTS=5
STOP_OR_START_SECONDS=90
CHANGE_SECONDS=10
# An older copy belongs to a take that was killed.
LEFTOVER_MINUTES=60
CANNOT_COPY="cannot copy the swarm's folder; check that the phone's disk is not full"

answers() { docker version --format '{{.Server.Version}}' >/dev/null 2>&1; }

is_gone() { ! pidof dockerd >/dev/null; }

# docker.socket would start Docker again at the next request, so it stops first.
stop_docker() {
	if booted_with_systemd; then
		service_do stop docker.socket || true
	fi
	service_do stop docker || true
	wait_for "$STOP_OR_START_SECONDS" is_gone
}

start_docker() {
	if is_gone; then
		clear_all_links
	fi
	service_do start docker || true
	wait_for "$STOP_OR_START_SECONDS" answers
}

# Starts Docker again, whatever failed.
leave() {
	rm -f "$tar"
	if is_gone; then
		start_docker || true
	fi
}

# Raft notes on disk that a change is committed only when it writes the next change, and a restore drops
# what lacks this note. So the last change before a copy must be one that changes nothing.
flush_log() {
	local node
	node=$(docker info --format '{{.Swarm.NodeID}}')
	wait_for "$CHANGE_SECONDS" docker node update "$node" || die "the swarm accepts no change, so its copy would be incomplete"
}

# needed [TEST...]: the paths that a restore needs. Docker makes the others again: worker/tasks.db, which
# lists this phone's containers and changes in place, and the empty files for Raft's next log.
needed() { find swarm -path swarm/worker -prune -o ! -name '*.tmp' "$@" -print; }

# Changes with each new key, snapshot or file of the log. It ignores new entries, which a busy swarm writes
# all the time: Raft only appends them to a file of fixed size, and reads a copy as it does after a power cut.
fingerprint() {
	local file
	needed -type f | sort | while read -r file; do
		case $file in
		*.wal) stat -c '%s %n' "$file" ;;
		*) md5sum "$file" ;;
		esac || true
	done 2>/dev/null
}

copy_files() {
	local path
	needed | while read -r path; do
		if [ -d "$path" ]; then
			mkdir "$work/$path" || exit 1
		else
			cp -p "$path" "$work/$path" || exit 1
		fi
	done
}

# Copies the folder into $work, so that its files match each other.
copy_folder() {
	local before is_copied
	for _ in $(seq "$ATTEMPTS"); do
		rm -rf "$work/swarm"
		before=$(fingerprint)
		is_copied=$(yes_or_no copy_files)
		if [ "$(fingerprint)" = "$before" ]; then
			[ "$is_copied" = yes ] || die "$CANNOT_COPY"
			return
		fi
		sleep 1
	done
	die "the swarm's files changed during each of $ATTEMPTS copies; try again later"
}

take() {
	[ -d "$root/swarm" ] || die "the phone is in no swarm"
	# No trap runs after SIGKILL or a power cut, and a copy has the swarm's keys.
	find "$CLOUDLET_DIR" -maxdepth 1 -name 'swarm.??????' -mmin "+$LEFTOVER_MINUTES" -exec rm -rf {} +
	# Global, for the trap.
	work=$(mktemp -d "$CLOUDLET_DIR/swarm.XXXXXX")
	trap 'rm -rf "$work"' EXIT
	trap 'exit 1' HUP INT TERM PIPE
	flush_log
	cd "$root" || die "$CANNOT_COPY"
	copy_folder
	tar -C "$work" -czf "$work/swarm.tar.gz" swarm || die "$CANNOT_COPY"
	base64 <"$work/swarm.tar.gz"
}

put() {
	local state
	trap leave EXIT
	state=$(docker info --format '{{.Swarm.LocalNodeState}}')
	[ "$state" = inactive ] || die "the phone is already in a swarm; its state there is $state"
	rm -rf "$root/swarm.new"
	mkdir -m 700 "$root/swarm.new"
	tar -C "$root/swarm.new" -xzf "$tar" || die "cannot unpack the swarm's folder"
	stop_docker || die "Docker did not stop"
	rm -rf "$root/swarm"
	mv "$root/swarm.new/swarm" "$root/swarm"
	rm -rf "$root/swarm.new"
	if ! start_docker; then
		service_do stop docker || true
		rm -rf "$root/swarm"
		die "Docker did not start with the swarm of the backup, so cloudlet removed that swarm again"
	fi
}

main() {
	local task="$1"
	local root
	umask 077
	# Global, for the traps.
	tar=${2-}
	trap 'rm -f "$tar"' EXIT
	answers || die "Docker does not answer"
	root=$(docker info --format '{{.DockerRootDir}}')
	mkdir -p "$CLOUDLET_DIR"
	"$task"
}

main "$@"
