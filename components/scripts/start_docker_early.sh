# start_docker_early.sh, as root.
# Starts an installed Docker without waiting for it, so that it starts while the phone joins the wifi.
# engine.sh follows: it does the rest, and reports what fails.
# shellcheck shell=sh

main() {
	if ! have dockerd || [ -n "$(pidof dockerd)" ]; then
		return
	fi
	if booted_with_systemd; then
		systemctl start --no-block docker
	else
		setsid rc-service docker start </dev/null >/dev/null 2>&1 &
	fi
}

main "$@"
