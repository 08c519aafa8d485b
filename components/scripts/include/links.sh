# Keeps a container from redirecting root's reads with a link.
# shellcheck shell=sh

STORES=/run/cloudlet-failover
# A mount namespace keeps each file system mounted. The failover program could then mount its store a second time,
# which destroys it, so the namespace gives up the stores that it does not read.
# shellcheck disable=SC2016 # the inner shell expands it
WITHOUT_LINKS='
for store in '"$STORES"'/*/store; do
	case $PWD in
	"$store"/*) ;;
	*) [ ! -d "$store" ] || busybox umount -l "$store" 2>/dev/null ;;
	esac
done
busybox mount -o bind "$PWD" "$PWD" && busybox mount -o remount,bind,nosymfollow "$PWD" && cd "$PWD" && exec "$@"'

# without_links COMMAND...: runs it with a mount of its own, in which the kernel follows no link below the present folder.
# A container may put a link in the place of a folder at any moment. Linux before 5.10 ignores the option.
without_links() {
	if busybox unshare -m sh -c "$WITHOUT_LINKS" sh true 2>/dev/null; then
		busybox unshare -m sh -c "$WITHOUT_LINKS" sh "$@"
	else
		"$@"
	fi
}
