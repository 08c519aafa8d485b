#!/bin/sh
# as-user.sh COMMAND...: runs a command in the checkout, as a user who is not root.
# Root's checkout may be closed to other users, so root gives a copy of it to the user nobody.
set -eu
if [ "$(id -u)" -ne 0 ]; then
	exec "$@"
fi

scratch=$(mktemp -d /tmp/cloudlet-ci.XXXXXX)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM
mkdir "$scratch/user" "$scratch/cloudlet" "$scratch/tmp"
find . -mindepth 1 -maxdepth 1 ! -name .cloudlet -exec cp -a -t "$scratch/cloudlet" {} +
chown -hR nobody: "$scratch"
cd "$scratch/cloudlet"
setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups \
	env HOME="$scratch/user" TMPDIR="$scratch/tmp" USER=nobody LOGNAME=nobody SHELL=/bin/sh \
	PATH=/usr/local/bin:/usr/bin:/bin "$@"
