# As root, on a former manager that has left a swarm which goes on. Deletes the keys of the certificate and the ACME
# account, which programs/renew_certificate.sh keeps on a manager for an `up` after `down`.
# shellcheck shell=sh

main() {
	local state
	[ -d /var/lib/cloudlet-acme ] || return 0
	state=$(docker info -f '{{.Swarm.LocalNodeState}}') || die "Docker does not answer, so /var/lib/cloudlet-acme stays; delete it"
	# A phone that is renamed or joins again still renews the certificate.
	if [ "$state" = inactive ] && [ ! -e "$CLOUDLET_DIR/acme" ]; then
		rm -rf /var/lib/cloudlet-acme
	fi
}

main "$@"
