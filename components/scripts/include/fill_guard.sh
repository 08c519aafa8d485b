# Runs before fill_volume.sh, with its arguments. An archive has only one computer's files, so what it lacks need not
# be deleted; `up` decides that. This hides such files from the list until relist_absent.
# shellcheck shell=sh
set -eu
absent=''
if [ -s "$2/.cloudlet-files" ]; then
	: >"$2/.cloudlet-files.new"
	absent=$(tar -tzf "$1" | awk -v present="$2/.cloudlet-files.new" '
		NR == FNR { sub("/$", ""); packed["./" $0]; next }
		substr($0, index($0, " ") + 1) in packed { print >present; next }
		{ print }' - "$2/.cloudlet-files")
	mv "$2/.cloudlet-files.new" "$2/.cloudlet-files"
	# Only a phone that has missed the `up` has files to replace. It sets them aside, as in a written volume.
	set -- "$1" "$2" "$3" written
fi

relist_absent() {
	[ -z "$absent" ] || printf '%s\n' "$absent" >>"${list:?}"
}
