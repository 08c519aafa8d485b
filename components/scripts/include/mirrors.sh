# What a mirrored folder's volume has besides its files.
# shellcheck shell=sh

# In the volume: the files that a mirror has written, and a file that stops the volume's filler.
LIST=.cloudlet-files
KEEP=.cloudlet-keep
# Beside the volume: a word that changes with each restore.
RESTORED=cloudlet.restored

# mark_restored FILES BESIDE KIND: the folder FILES is about to become the volume in BESIDE. KIND is rollback if it
# replaces other files, and else copy.
mark_restored() {
	local kind="$3"
	[ -f "$1/$LIST" ] || return 0
	# RESTORED stays behind when a volume moves or gets failover, so KEEP has content after a rollback.
	if [ "$kind" = rollback ] || [ -s "$1/$KEEP" ]; then
		kind=rollback
		echo "$kind"
	fi >"$2/$KEEP"
	# The filler starts before the next `up`, and would undo the restore. No time changes, as this is no new data.
	touch -r "$1" "$2/$KEEP"
	mv -T "$2/$KEEP" "$1/$KEEP"
	touch -r "$1/$KEEP" "$1"
	echo "$kind-$(mktemp -u XXXXXX)" >"$2/$RESTORED"
}
