# restart_docker.sh, as root. Restarts the Docker of a phone that is in no swarm.
# shellcheck shell=sh

main() { docker_restart || die "Docker did not restart. The last lines of its log: $(docker_last_words)"; }

main "$@"
