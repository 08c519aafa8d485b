# As root. Prints the certificate of the phone's Swarm node, which Docker's API does not show.
# shellcheck shell=sh

main() {
	local root
	root=$(docker info --format '{{.DockerRootDir}}') || die "Docker does not answer"
	cat "$root/swarm/certificates/swarm-node.crt"
}

main "$@"
