# names.sh serve|state OWN_ADDRESS ADDRESS [HOST...]; names.sh remove; as root. Writes the files of the proxy, and lets
# Avahi answer with ADDRESS for each HOST. The files' texts are in variables in front of this text.
# shellcheck shell=sh
. include/services.sh
. include/firewall.sh
. include/proxy.sh
. include/faults.sh

# This file is there while the proxy may still run with older files.
RELOAD_DUE=$FOLDER/reload-due
# This file is there if Avahi did not start at boot before.
STARTED_AVAHI=$FOLDER/started-avahi
NAMES_FIREWALL=/etc/nftables.d/62_cloudlet-names.nft
NAMES_MARK='names by mDNS'
# A container reaches its own phone's proxy through the chain input. Not every firewall has a rule for that.
OWN_FIREWALL=/etc/nftables.d/63_cloudlet-own-names.nft
OWN_MARK='names for containers'
RELOAD_SECONDS=5
# A request does not wait for a service that has a file here. The proxy looks for each request, so it needs no reload.
STOPPED_FOLDER=$FOLDER/stopped
QUIET_TABLE=cloudlet_names

# each_file COMMAND: calls COMMAND FILE MODE TEXT. The Caddyfile comes last, because it names the others.
each_file() {
	"$1" "$FOLDER/proxy.pem" 600 "$CERTIFICATE"
	"$1" "$FOLDER/expires" 644 "$EXPIRES"
	"$1" "$FOLDER/www/root.crt" 644 "$ROOT"
	"$1" "$FOLDER/www/index.html" 644 "$PAGE"
	"$1" "$FOLDER/Caddyfile" 644 "$CADDYFILE"
}

differs() { [ "$(cat "$1" 2>/dev/null)" != "$3" ]; }

write_file() {
	differs "$@" || return 0
	# The proxy reads the front page for each request, and a reload would close open WebSockets.
	if [ "$1" != "$FOLDER/www/index.html" ]; then
		touch "$RELOAD_DUE"
	fi
	if [ -n "$3" ]; then
		put_file "$@"
	else
		rm "$1"
	fi
}

name_changed_file() {
	if differs "$@"; then
		echo "somebody changed $1"
	fi
}

reload() {
	local words
	[ -e "$RELOAD_DUE" ] || return 0
	if ! wait_for "$RELOAD_SECONDS" try_reload; then
		# wait_for hides the error, so try once more.
		words=$(try_reload 2>&1) || die "the proxy did not load its new files: $(printf '%s\n' "$words" | tail -n 1)"
	fi
	rm "$RELOAD_DUE"
}

mark_stopped() {
	local file service
	mkdir -p "$STOPPED_FOLDER"
	for file in "$STOPPED_FOLDER"/*; do
		contains " ${STOPPED-} " " ${file##*/} " || rm -f "$file"
	done
	for service in ${STOPPED-}; do
		[ -e "$STOPPED_FOLDER/$service" ] || : >"$STOPPED_FOLDER/$service"
	done
}

# hide_restart INTERFACE. After new routes, the proxy may restart to join a network, and its ports are closed meanwhile.
# A client that gets no refusal asks again by itself. Only a reset that answers a SYN has the sequence number 0.
# The rule expires, so that it hides no later fault. A kernel that lacks a part of it only refuses the clients.
hide_restart() {
	nft -f - 2>/dev/null <<-RULES || true
		table ip $QUIET_TABLE
		delete table ip $QUIET_TABLE
		table ip $QUIET_TABLE {
			set ports { type inet_service; flags timeout; elements = { 80 timeout 1h, 443 timeout 1h }; }
			chain postrouting {
				type filter hook postrouting priority 200; policy accept;
				oifname "$1" tcp sport @ports tcp flags & rst == rst tcp sequence 0 drop
			}
		}
	RULES
}

start_avahi() {
	if ! have avahi-daemon; then
		if have apk; then
			install_package avahi
		else
			install_package avahi-daemon
		fi
	fi
	if ! have avahi-publish; then
		if have apk; then
			install_package avahi-tools
		else
			install_package avahi-utils
		fi
	fi
	have avahi-publish || die "names that end with .local need Avahi, and the phone's packages have none;" \
		"write cloudlet:domain"
	if ! service_is_enabled avahi-daemon; then
		touch "$STARTED_AVAHI"
		service_enable avahi-daemon
	fi
	if ! service_do status avahi-daemon; then
		service_do start avahi-daemon || die "the service avahi-daemon did not start"
	fi
}

stop_avahi() {
	close_firewall "$NAMES_FIREWALL" "$NAMES_MARK"
	[ -e "$STARTED_AVAHI" ] || return 0
	service_do stop avahi-daemon || true
	if service_is_enabled avahi-daemon; then
		service_disable avahi-daemon
	fi
	rm "$STARTED_AVAHI"
}

service_of() { echo "name-${1%.local}"; }

# One service for each name, so that a new name withdraws no other. All managers give the same answer, which mDNS
# allows. Avahi's own file of hosts refuses a second name for one address.
announce() {
	local address="$1"
	local due=''
	local host how command each
	shift
	for host in "$@"; do
		how=''
		command="$(command -v avahi-publish) --address --no-reverse --no-fail $host $address"
		if put_service "$(service_of "$host")" "Announces $host" "$command"; then
			how=restart
		fi
		due="$due $(service_of "$host"):$how"
	done
	for each in $due; do
		start_service "${each%:*}" "${each#*:}"
	done
}

# withdraw_all_but [HOST...]
withdraw_all_but() {
	local file name
	for file in "$SERVICES"/cloudlet-name-* "$UNITS"/cloudlet-name-*.service; do
		[ -e "$file" ] || continue
		name=${file##*/cloudlet-name-}
		name=${name%.service}
		if ! contains " $* " " $name.local "; then
			remove_service "name-$name"
		fi
	done
}

serve() {
	local address="$2"
	local interface
	interface=$(interface_with "$1")
	shift 2
	# put_file sets a file's mode only after it has written the text.
	mkdir -p "$FOLDER"
	chmod 700 "$FOLDER"
	each_file write_file
	mark_stopped
	if [ -e "$RELOAD_DUE" ]; then
		hide_restart "$interface"
	fi
	reload
	open_firewall "$OWN_FIREWALL" "$OWN_MARK" "docker*" "tcp dport { 80, 443 }"
	withdraw_all_but "$@"
	if [ $# -eq 0 ]; then
		stop_avahi
		return
	fi
	start_avahi
	open_firewall "$NAMES_FIREWALL" "$NAMES_MARK" "$interface" "udp dport 5353"
	announce "$address" "$@"
}

faults() {
	local host
	each_file name_changed_file
	firewall_fault "$OWN_FIREWALL"
	[ $# -gt 0 ] || return 0
	if ! service_do status avahi-daemon; then
		echo "Avahi does not run"
	fi
	if firewall_lacks "$NAMES_MARK"; then
		echo "the firewall drops mDNS"
	fi
	for host in "$@"; do
		if service_do status "cloudlet-$(service_of "$host")"; then
			boot_fault "cloudlet-$(service_of "$host")"
		else
			echo "$host is not announced"
		fi
	done
	boot_fault avahi-daemon
	command_fault avahi-publish
	firewall_fault "$NAMES_FIREWALL"
}

# Prints what is wrong, or nothing.
state() {
	shift 2
	faults "$@" | sed -n 1p
}

remove() {
	withdraw_all_but
	stop_avahi
	close_firewall "$OWN_FIREWALL" "$OWN_MARK"
	nft delete table ip "$QUIET_TABLE" 2>/dev/null || true
	rm -rf "$FOLDER"
}

main() { "$@"; }

main "$@"
