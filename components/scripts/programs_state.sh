# programs_state.sh NAME=SHA256..., as root. Prints what is wrong with these programs of programs.sh, or nothing.
# It is a file of its own, because a change of programs.sh runs that step on every phone.
# shellcheck shell=sh
. include/services.sh
. include/faults.sh
. include/charger.sh

main() {
	local program name
	for program in "$@"; do
		name=${program%=*}
		if [ "$name" = limit-charging ] && ! can_limit_charging; then
			continue
		elif [ ! -s "$CLOUDLET_DIR/$name" ]; then
			file_fault "$CLOUDLET_DIR/$name"
		elif [ "$(sha256sum <"$CLOUDLET_DIR/$name" | cut -d ' ' -f 1)" != "${program#*=}" ]; then
			echo "somebody changed $CLOUDLET_DIR/$name"
		else
			service_fault "$name"
		fi
	done
}

main "$@"
