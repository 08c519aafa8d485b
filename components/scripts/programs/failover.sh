#!/bin/sh
# Made by cloudlet, for stacks with `failover: true`. It starts the Python package `failover` beside it.

main() {
	cd /var/lib/cloudlet-failover || exit
	# Otherwise glibc gives each thread memory of its own.
	export MALLOC_ARENA_MAX=1
	# Without the phone's own Python packages and settings.
	exec python3 -E -s -S -m failover "$@"
}

main "$@"
