# upgrade.sh waiting|start|result|unfinished|finish, as root.
# waiting: prints the clock and the release, and a line for each package that has a newer version or is half installed.
# start: installs them in a job of the phone itself. An upgrade may restart the wifi or sshd, and half an
# upgrade could leave a phone that does not boot.
# result: prints running, done, or failed with the last lines that the job printed.
# unfinished: prints yes from `start` until `finish`, also after a reboot.
# shellcheck shell=sh
. include/packages.sh

RUN=/run/cloudlet-upgrade
UNIT=cloudlet-upgrade
UNFINISHED=$CLOUDLET_DIR/upgrade-unfinished

waiting() {
	# Below the time limit of this script, which would hide the cause.
	LISTS_SECONDS=100
	printf 'clock=%s\n' "$(date +%s)"
	release_facts
	check_packages
}

# The check ends the report of the old packages at once. It uses the upgrade's lists, so no package server can delay it.
finish() {
	rm -f "$UNFINISHED"
	(check_packages cached) >/dev/null 2>&1 || true
}

# The owner's changed settings stay, because nobody can answer a question here.
# `apk fix` comes second, because the mirror may have only a newer version of the broken package.
job() {
	cat <<'END'
LOCK_SECONDS=1800

run_apk() { apk "$1" --wait "$LOCK_SECONDS" --no-interactive; }

upgrade() {
	if ! command -v apk >/dev/null; then
		export DEBIAN_FRONTEND=noninteractive
		dpkg --configure -a --force-confdef --force-confold || return
		apt-get -y -q -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
			-o "DPkg::Lock::Timeout=$LOCK_SECONDS" upgrade --with-new-pkgs
	elif ! run_apk upgrade; then
		run_apk fix || return
		run_apk upgrade
	fi
}

if upgrade; then
	echo done >"$1/state"
else
	echo failed >"$1/state"
fi
END
}

start() {
	if [ "$(result)" = running ]; then
		return
	fi
	mkdir -p "$RUN" "$CLOUDLET_DIR"
	touch "$UNFINISHED"
	job >"$RUN/job"
	echo running >"$RUN/state"
	if booted_with_systemd; then
		systemd-run --quiet --collect --unit="$UNIT" sh -c "exec sh $RUN/job $RUN >$RUN/log 2>&1"
	else
		setsid sh "$RUN/job" "$RUN" </dev/null >"$RUN/log" 2>&1 &
		echo $! >"$RUN/pid"
	fi
}

job_runs() {
	if booted_with_systemd; then
		systemctl is-active --quiet "$UNIT"
	else
		[ -s "$RUN/pid" ] && kill -0 "$(cat "$RUN/pid")" 2>/dev/null
	fi
}

# The job writes its state last, so it must be read again when the job has ended.
result() {
	if job_runs; then
		echo running
		return
	fi
	case $(cat "$RUN/state" 2>/dev/null) in
	"done") echo "done" ;;
	*) printf 'failed\n%s\n' "$(tail -n 8 "$RUN/log" 2>/dev/null)" ;;
	esac
}

main() {
	case $1 in
	waiting) waiting ;;
	start) start ;;
	result) result ;;
	unfinished) yes_or_no test -e "$UNFINISHED" ;;
	finish) finish ;;
	esac
}

main "$@"
