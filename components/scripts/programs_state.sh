# programs_state.sh NAME=SHA256..., as root. Prints what is wrong with these programs of programs.sh, or nothing.
# It is a file of its own, because a change of programs.sh runs that step on every phone.
# shellcheck shell=sh
. include/services.sh
. include/faults.sh

main() {
	for program in "$@"; do
		name=${program%=*}
		if [ ! -s "$HELD/$name" ]; then
			file_fault "$HELD/$name"
		elif [ "$(sha256sum <"$HELD/$name" | cut -d ' ' -f 1)" != "${program#*=}" ]; then
			echo "somebody changed $HELD/$name"
		else
			service_fault "$name"
		fi
	done
}

main "$@"
