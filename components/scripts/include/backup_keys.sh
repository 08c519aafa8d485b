# Finds and stores the restic passwords of the volumes' repositories; components/storage/backups/backup_keys.py explains
# them. NAME is a repository's name. Needs $PLACE and include/old_passwords.sh.
# The computer may lend SEEDS, with spaces between them, and PASSWORDS, as lines in base64, for one call.
# shellcheck shell=sh

# No volume's name begins with an underscore.
COMMON=_common

# derive_key NAME SEED
derive_key() { printf '%s %s' "$1" "$2" | sha256sum | cut -c 1-64; }

kept_seeds() { cat "$PLACE/seeds" 2>/dev/null || true; }

# keep_seeds SEEDS
keep_seeds() {
	put_file "$PLACE/seeds" 600 "$({ kept_seeds && printf '%s\n' "$1" | tr ' ' '\n'; } | grep . | sort -u)" || true
}

# Prints the seed of the deployed password, if it is known. The computer's file may have a password that no `up` has
# deployed, and that nothing would remember.
present_seed() {
	local common seed
	common=$(grep -s . "$PLACE/keys/$COMMON") || return 0
	for seed in ${SEEDS-} $(kept_seeds); do
		if [ "$(derive_key "$COMMON" "$seed")" = "$common" ]; then
			echo "$seed"
			return
		fi
	done
}

# own_key NAME: fails if this phone does not know it
own_key() {
	local seed
	seed=$(present_seed)
	if [ -n "$seed" ]; then
		derive_key "$1" "$seed"
	else
		grep -s . "$PLACE/keys/$1"
	fi
}

# lacks_key NAME
lacks_key() { [ -d "$PLACE/keys" ] && ! own_key "$1" >/dev/null; }

# present_key NAME: prints the password that this phone gives the repository. A phone that `up` has not upgraded has only
# the lab's password.
present_key() { own_key "$1" || grep -s . "$PLACE/keys/$COMMON" || cat "$PLACE/password" 2>/dev/null || true; }

encode() { printf '%s\n' "$(printf %s "$1" | base64 | tr -d '\n')"; }

decode() { printf %s "$1" | base64 -d; }

# keys_of NAME: prints each key of this name that the phone has or can derive, in base64
keys_of() {
	local key seed
	for key in $(cat "$PLACE/keys/$1" "$PLACE/keys.old/$1" 2>/dev/null || true); do
		encode "$key"
	done
	for seed in ${SEEDS-} $(kept_seeds); do
		encode "$(derive_key "$1" "$seed")"
	done
}

# other_keys NAME: prints what else may open the repository, in base64. Older releases used the lab's password itself.
other_keys() {
	local file
	{
		keys_of "$1"
		for file in "$PLACE/password" $(old_password_files); do
			encode "$(cat "$file" 2>/dev/null)"
		done
		printf '%s\n' "${PASSWORDS-}"
		keys_of "$COMMON"
	} | PRESENT=$(encode "$(present_key "$1")") awk 'NF && $0 != ENVIRON["PRESENT"] && !seen[$0]++'
}

# Prints the repositories whose keys belong on this phone: those of its volumes, and of volumes that may come by themselves.
own_repositories() {
	local volumes folder volume
	volumes=$(docker_root '')/volumes
	cat "$PLACE/expected" 2>/dev/null || true
	# Docker's folder may be on a card that is not mounted yet.
	[ -d "$volumes" ] || ls "$PLACE/keys" 2>/dev/null || true
	for folder in "$volumes"/*; do
		volume=${folder##*/}
		# A sealed volume has no data. Anonymous volumes have names of 64 digits, and no backups.
		if [ -L "$folder/_data" ] && [ ! -e "$folder/_data" ]; then
			continue
		elif [ -d "$folder" ] && [ "${#volume}" -ne 64 ]; then
			printf '%s\n' "$volume" "$volume@$PHONE"
		fi
	done
}

# put_key NAME SEED: keeps the key that it replaces, with which the phone can carry its own backups over even if the
# earlier password is lost
put_key() {
	local key old
	key=$(derive_key "$1" "$2")
	if old=$(grep -s . "$PLACE/keys/$1") && [ "$old" != "$key" ]; then
		put_file "$PLACE/keys.old/$1" 600 "$({ echo "$old" && cat "$PLACE/keys.old/$1" 2>/dev/null; } | sort -u)" || true
		sync
	fi
	put_file "$PLACE/keys/$1" 600 "$key" || true
}

# update_keys SEED: gives this phone the keys that belong on it, and deletes the others
update_keys() {
	local names name file
	names=$(own_repositories)
	# The common key comes last, because it tells which seed is the present one.
	for name in $names "$COMMON"; do
		put_key "$name" "$1"
	done
	for file in "$PLACE"/keys/*; do
		name=${file##*/}
		if ! printf '%s\n' "$names" "$COMMON" | grep -qxF -e "$name"; then
			rm -f "$PLACE/keys.old/$name" "$file"
		fi
	done
}
