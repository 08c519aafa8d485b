# Gives the files in a volume the modes of the archive. Continues fill_volume.sh, among the unpacked files.
#
# A list in the volume has the paths with an unusual mode, so that a return to the usual mode arrives, too.
# Other paths keep a mode that the service gave them.
# shellcheck shell=sh
modes=${volume:?}/.cloudlet-modes
unusual=$(find . ! -type l ! -perm 644 ! -perm 755)
{ [ ! -e "$modes" ] || cat "$modes"; printf '%s\n' "$unusual"; } | while IFS= read -r path; do
	if [ -e "$path" ] && [ -e "$volume/$path" ] && [ ! -L "$volume/$path" ]; then
		chmod "$(stat -c %a "$path")" "$volume/$path"
	fi
done
if [ -n "$unusual" ]; then printf '%s\n' "$unusual" >"$modes"; else rm -f "$modes"; fi
