# programs.sh CEILING BELOW ABOVE, as root. Keeps files of programs/ running on the phone. Their texts are in
# variables in front of this text, and an empty text removes its program.
# shellcheck shell=sh
. include/services.sh
. include/nft.sh
. include/charger.sh

# keep NAME TEXT DESCRIPTION [ARGUMENTS [before-docker]]: writes or removes a program. Adds `NAME:` to $programs, or
# `NAME:restart` if the program has changed.
keep() {
	local how=''
	if [ -z "$2" ]; then
		remove_program "$1"
		return
	fi
	if put_file "$CLOUDLET_DIR/$1" 755 "$2"; then
		how=restart
	fi
	if put_service "$1" "$3" "/bin/sh $CLOUDLET_DIR/$1 ${4-}" "${5-}"; then
		how=restart
	fi
	programs="$programs $1:$how"
}

has_http_client() { have wget || have curl || have busybox; }

need_http_client() {
	if ! has_http_client; then
		install_package wget
	fi
	has_http_client || die "the phone has none of wget, curl and busybox; install one of them"
}

main() {
	local programs=''
	local program
	# These programs talk to Docker's diagnostic port.
	if [ -n "${EXCHANGE_NAMES-}${WATCHDOG-}${DRAIN_PHONES-}" ]; then
		need_http_client
	fi
	keep check-packages "${CHECK_PACKAGES-}" "Looks for updates once a day"
	if [ -z "${CHECK_PACKAGES-}" ]; then
		rm -rf "$CLOUDLET_DIR/packages"
	fi
	keep exchange-names "${EXCHANGE_NAMES-}" "Exchanges the names of services with phones that are back on the wifi"
	keep watchdog "${WATCHDOG-}" "Restarts a Docker that cannot return to the swarm"
	keep keep-reserves "${KEEP_RESERVES-}" "Keeps memory and disk for SSH and Docker"
	if [ -z "${KEEP_RESERVES-}" ]; then
		rm -rf "$(reserve_folder)"
	fi
	if [ -n "${LIMIT_CHARGING-}" ] && can_limit_charging; then
		# After a crash, the charger may still be off, and Docker may wait long for the wifi.
		keep limit-charging "$LIMIT_CHARGING" "Stops charging the battery at $1 percent" "$1" before-docker
	else
		remove_charge_limit
	fi
	keep drain-phones "${DRAIN_PHONES-}" "Moves services away from phones that are hot or nearly empty" "$2 $3"
	if [ -n "${SHARE_DNS_PORT-}" ]; then
		need_nft
	fi
	keep share-dns-port "${SHARE_DNS_PORT-}" "Sends the network's DNS questions to a service" "${DNS_PORT-}"
	if [ -z "${SHARE_DNS_PORT-}" ]; then
		remove_dns_rules
	fi
	if [ -n "${CONFINE_TUNNELS-}" ]; then
		need_nft
	fi
	keep confine-tunnels "${CONFINE_TUNNELS-}" "Keeps tunnels from the lab's published ports" "${CLOSED_TO_TUNNELS-}"
	# After all files are written, because each init system then reads all services anew.
	for program in $programs; do
		start_service "${program%:*}" "${program#*:}"
	done
}

main "$@"
