# Lists, measures and renames folders at a place of copies, which restic cannot do. Needs include/restic.sh.
# shellcheck shell=sh

# can_browse URL: phones have no client for S3, and sftp would read % and \ in a path differently from restic
can_browse() {
	case $1 in
	*[%\\]*) return 1 ;;
	sftp://*) have sftp ;;
	*) return 1 ;;
	esac
}

# browse URL COMMAND: runs a command of sftp in that folder. Prints its output; if it fails, also its messages.
browse() {
	local address="${1#sftp://}"
	local folder=.
	local answer status=0
	case $address in
	*/*) folder=${address#*/} ;;
	esac
	# shellcheck disable=SC2046 # a list of options
	answer=$(printf '@cd "%s"\n@%s\n' "$folder" "$2" |
		timeout -s KILL "$QUESTION_SECONDS" sftp -b - $(ssh_options) -o LogLevel=ERROR "sftp://${address%%/*}" 2>&1) || status=$?
	printf '%s\n' "$answer"
	# sftp ends with 0 after it has failed to read a folder.
	case $answer in
	*'remote readdir('*) return 1 ;;
	esac
	return "$status"
}

# is_missing_folder MESSAGES: whether browse has failed because the server has no such folder
is_missing_folder() { printf '%s\n' "$1" | grep -qE '^(stat remote|realpath .*): No such file'; }

# restic_ids URL: prints the files that restic has written into this folder; fails if that is unknown
restic_ids() {
	local names
	names=$(browse "$1" 'ls -1') || return 1
	printf '%s\n' "$names" | grep -xE '[0-9a-f]{64}' || true
}
