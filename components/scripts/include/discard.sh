# Deletes folders beside a volume's files. Needs include/volumes.sh.
# shellcheck shell=sh

# discard FOLDER...: renames each first, because an unpack whose caller was killed may still work there
discard() {
	local unwanted bin
	for unwanted; do
		[ -d "$unwanted" ] || continue
		bin=$(mktemp -u "${unwanted%/*}/$PART.XXXXXX")
		mv "$unwanted" "$bin"
		rm -rf "$bin" 2>/dev/null || true
	done
}
