# upgrade.sh waiting|start|result|unfinished|finish, as root.
# waiting: prints the names of the packages that have a newer version or are half installed, one on each line.
# start: installs them in a job of the phone itself. An upgrade may restart the wifi or sshd, and half an
# upgrade could leave a phone that does not boot.
# result: prints running, done, or failed with the last lines that the job printed.
# unfinished: prints yes from `start` until `finish`, also after a reboot.
# shellcheck shell=sh

RUN=/run/cloudlet-upgrade
UNIT=cloudlet-upgrade
UNFINISHED=$CLOUDLET_DIR/upgrade-unfinished

# quietly COMMAND...: shows what COMMAND printed only if it fails; sets $printed
quietly() { printed=$("$@" 2>&1 </dev/null) || die "$(printf '%s\n' "$printed" | tail -n 8)"; }

# apk keeps the new version of a package whose script failed, and only `apk fix` lists that package.
# Until then, even a complete simulation fails, with a summary such as `1 error; 900 MiB in 300 packages`.
simulate_apk() {
	local action plan failed
	for action in upgrade fix; do
		if plan=$(apk "$action" --simulate 2>&1); then
			failed=no
		else
			failed=yes
		fi
		printf '%s\n' "$plan"
		if [ "$failed" = yes ] && ! printf '%s\n' "$plan" | grep -Eq '^[0-9]+ errors?;'; then
			return 1
		fi
	done
}

waiting() {
	if have apk; then
		quietly apk update --wait 60
		quietly simulate_apk
		# A line is `(2/14) Upgrading musl (1.2.5-r9 -> 1.2.5-r10)`.
		printf '%s\n' "$printed" | sed -n 's/^( *[0-9]*\/[0-9]*) .* \([^ ]*\) (.*/\1/p' | awk '!seen[$0]++'
	elif have apt-get; then
		quietly apt-get -q -o APT::Update::Error-Mode=any update
		quietly apt-get -s upgrade --with-new-pkgs
		# Conf alone is a package that an earlier upgrade left half installed.
		printf '%s\n' "$printed" | awk '($1 == "Inst" || $1 == "Conf") && !seen[$2]++ { print $2 }'
	else
		die "the phone has neither apk nor apt-get; upgrade it by hand"
	fi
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
	finish) rm -f "$UNFINISHED" ;;
	esac
}

main "$@"
