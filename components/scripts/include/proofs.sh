# For include/repair.sh: remembers which probes have succeeded on this phone with this version of Docker. The probes
# rely on Docker's internals, which any release may change. A probe that has never succeeded may simply not fit this
# Docker, so its misses restart nothing. PROBE_SUBJECTS in phone_problems.py has the probes' names.
# shellcheck shell=sh

# One line: Docker's version, and the probes. It outlasts a reboot, after which faults are most likely.
PROOFS=$CLOUDLET_DIR/probes

# identify_docker sets these: Docker's version, the processes that had it, and the probes that have succeeded with it.
docker_version=''
identified_pids=''
proven_probes=''
# The probes that have failed since the last full probe began.
failed_probes=''

# identify_docker PIDS: asks for the version only if dockerd has other processes than before. Fails if Docker cannot be asked.
identify_docker() {
	local version saved_version saved_probes
	if [ -n "$docker_version" ] && [ "$1" = "$identified_pids" ]; then
		return 0
	fi
	version=$(timeout "$DOCKER_ANSWER_SECONDS" docker version --format '{{.Server.Version}}' 2>/dev/null) || return
	identified_pids=$1
	[ "$version" != "$docker_version" ] || return 0
	docker_version=$version
	proven_probes=''
	failed_probes=''
	if read -r saved_version saved_probes 2>/dev/null <"$PROOFS" && [ "$saved_version" = "$version" ]; then
		proven_probes=$saved_probes
	fi
}

is_proven() { contains " $proven_probes " " $1 "; }

# note_success PROBE. On a full disk, the success lasts only while the watchdog runs.
note_success() {
	if ! is_proven "$1"; then
		proven_probes="${proven_probes:+$proven_probes }$1"
		echo "$docker_version $proven_probes" 2>/dev/null >"$PROOFS"
	fi
	return 0
}

# note_failure PROBE: succeeds if the failure counts
note_failure() {
	if ! contains "$failed_probes " " $1 "; then
		failed_probes="$failed_probes $1"
	fi
	is_proven "$1"
}

# Before a full probe, which repeats all probes but that of the firewall.
forget_failures() {
	if contains "$failed_probes " ' firewall '; then
		failed_probes=' firewall'
	else
		failed_probes=''
	fi
}

# Prints a line for survey.sh, if a probe fails and has never succeeded.
report_unproven() {
	local unproven=''
	local probe
	for probe in $failed_probes; do
		if ! is_proven "$probe"; then
			unproven="$unproven $probe"
		fi
	done
	if [ -n "$unproven" ]; then
		echo "unproven_probes=${unproven# }"
	fi
}
