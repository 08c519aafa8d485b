# Finds what has changed in a folder, and brings a copy of it up to date. Needs GNU tar.
#
# A *state* has a line for each entry: MODE INODE SIZE, three words each for the times of its modification and of its
# last change, and its path, in which a backslash and a line break are escaped. Folders precede their content. States
# are compared only with each other, never with the clock, which may jump.
# In a *marked* state, each line begins with + if a copy needs that entry again, and else with =.
# shellcheck shell=sh
. include/links.sh

# The marked state's name in a tar of changes.
# shellcheck disable=SC2034 # for capture.sh and staging.sh
PACKED_STATE=.cloudlet.state
# What find and tar say of a file that a service has changed under them. Such a file differs in the next state.
CHANGED_MEANWHILE='No such file or directory$|Not a directory$|[Ss]ymbolic link(s| loop)$|Cannot readlink: Invalid argument$'
CHANGED_MEANWHILE="$CHANGED_MEANWHILE|file changed as we read it$|File shrank by|File removed before|socket ignored$|previous errors$"
# For awk. A mode is hexadecimal, and its first digit is the type.
# shellcheck disable=SC2016 # awk's fields
ENTRIES='
function path_of(line) { return substr(line, index(line, " .") + 1) }
function is_folder(mode) { return substr(mode, 1, 1) == "4" }
function is_file(mode) { return substr(mode, 1, 1) == "8" }'

# despite_changes COMMAND...: runs a command that reads a folder in use. Fails only for errors that no change explains.
despite_changes() {
	local status=0
	local messages
	{ messages=$("$@" 2>&1 >&3 3>&-) || status=$?; } 3>&1
	[ "$status" -ne 0 ] || return 0
	if [ "$status" -gt 2 ] || [ -z "$messages" ]; then
		die "reading the files ended with status $status"
	fi
	if messages=$(printf '%s\n' "$messages" | grep -vE "$CHANGED_MEANWHILE"); then
		die "the files cannot be read ($(printf '%s\n' "$messages" | head -n 1))"
	fi
}

# into FILE COMMAND...: BusyBox's awk ignores a full disk, and a state that lacks files would delete them from a copy.
into() {
	local file="$1"
	local end
	shift
	# A pipe hides the status of its first command, so the word `complete` goes around the pipe.
	end=$({ { "$@" 4>&- && echo complete >&4; } | cat >"$file"; } 4>&1) || return
	[ "$end" = complete ]
}

# state_of FOLDER: prints its state, or only that of the paths that begin with $ONLY. No copy has sockets.
state_of() {
	# A name may have a line break, but never two slashes. The last line shows awk that find has succeeded.
	(cd -P "$1" && despite_changes env TZ=UTC find . ! -type s -exec stat -c '%f %i %s %y %z %n//' {} + && echo) |
		LC_ALL=C ONLY=${ONLY-} awk '
		BEGIN { only = " ./" ENVIRON["ONLY"] }
		$0 == "" && entry == "" { is_complete = 1; next }
		index($0, "\\") { gsub(/\\/, "&&") }
		substr($0, length($0) - 1) != "//" { entry = entry $0 "\\n"; next }
		{
			entry = entry substr($0, 1, length($0) - 2)
			if (!count++ || index(entry, only) == index(entry, " .")) print entry
			entry = ""
		}
		END { exit !is_complete }'
}

# settle FOLDER STATE: after this, each write to the folder changes a line of that state.
settle() {
	# A second write within one tick of the file system's clock gets the same time.
	if head -n 1 "$2" | cut -d ' ' -f 8 | grep -q '\.000000000$'; then
		sleep 2
	else
		sleep 0.02
	fi
	# A write through mmap sets the time only if its page is clean.
	sync -f "$1" 2>/dev/null || sync
}

# mark_changes OLD NEW [running]: prints NEW, marked for a copy that was read after OLD. The folder of a marked entry is
# marked, too, because writing the entry changes that folder's time.
# `running` says that the copy was read while services ran. They may have renamed a folder and renamed it back, which
# hid its unchanged files. A rename changes the time of the last change, but not that of the modification.
mark_changes() {
	LC_ALL=C awk -v is_running="${3-}" "$ENTRIES"'
	FILENAME == ARGV[1] { old[$0]; next }
	{
		is_hidden = renamed != "" && index(path_of($0), renamed) == 1
		if ($0 in old && !is_hidden && FNR > 1) {
			if (is_folder($0)) waiting[path_of($0)] = $0
			else print "= " $0
			next
		}
		above = path_of($0)
		if (is_running && !is_hidden && FNR > 1 && is_folder($0) && $5 != $8) renamed = above "/"
		sub(/\/[^\/]*$/, "", above)
		if (above in waiting) {
			print "+ " waiting[above]
			delete waiting[above]
		}
		print "+ " $0
	}
	END { for (path in waiting) print "= " waiting[path] }' "$1" "$2"
}

# as_names <LINES: prints the path of each line of a state, with a NUL after it
as_names() { LC_ALL=C awk "$ENTRIES"'{ print path_of($0) }' | tr '\n' '\000' | xargs -0 -r printf '%b\000'; }

marked_names() { LC_ALL=C sed -n '/^+/p' "$1" | as_names; }

# marked_kilobytes FOLDER MARKED: the disk that the marked entries need
marked_kilobytes() {
	marked_names "$2" | (cd "$1" && xargs -0 -r stat -c '%i %b' 2>/dev/null) |
		awk '!seen[$1]++ { blocks += $2 } END { printf "%.0f\n", blocks / 2 }'
}

# Other attributes, such as SELinux's labels and btrfs's properties, belong to the phone.
gnu_tar() {
	"$@" --numeric-owner --blocking-factor=128 --xattrs --xattrs-include='user.*' --xattrs-include='trusted.*' \
		--xattrs-include='system.posix_acl_*' --xattrs-include=security.capability --xattrs-include=security.NTACL
}

# pack FOLDER <NAMES: prints these entries as a tar. One that changes meanwhile may be missing or torn.
pack() (
	cd -P "$1" || exit
	despite_changes gnu_tar without_links tar -cf - --format=posix --pax-option=delete=atime,delete=ctime --sparse \
		--no-recursion --null --no-unquote --files-from=-
)

# extract FOLDER <TAR: tar replaces a file by a new one, so a copy may share the old one with a different copy.
extract() {
	local messages
	# tar only warns of an attribute that it cannot set.
	if ! messages=$(gnu_tar tar -C "$1" -xpf - --warning=no-timestamp 2>&1) || contains "$messages" 'extended attribute'; then
		die "the files cannot be unpacked ($(printf '%s\n' "$messages" | head -n 1))"
	fi
	# tar may end before the zeros that follow the last file, and their sender would fail.
	cat >/dev/null
}

# copy_names SOURCE TARGET <NAMES
copy_names() {
	local end
	# tar accepts an archive that ends between two files, so pack must have succeeded, too.
	end=$({ { pack "$1" 4>&- && echo complete >&4; } | extract "$2"; } 4>&1) || return
	[ "$end" = complete ]
}

# copy_folder SOURCE TARGET: for a folder that nothing writes
copy_folder() {
	mkdir -m 700 "$2" || return
	(cd "$1" && find . ! -type s -print0) | copy_names "$1" "$2"
}

# remove_outdated COPY MARKED [exact]: deletes what the marked entries replace, and what the state lacks. Fails if the
# copy lacks an unchanged entry. `exact` also compares times, which only the same kind of file system keeps exactly.
remove_outdated() {
	local outdated
	outdated=$(ONLY='' state_of "$1" | LC_ALL=C awk -v is_exact="${3-}" "$ENTRIES"'
	function describe(mode, size, day, time) { return substr(mode, 1, 1) (is_file(mode) ? size (is_exact ? day time : "") : "") }
	FILENAME == ARGV[1] {
		if ($1 == "=") unchanged[path_of($0)] = describe($2, $4, $5, $6)
		else if (is_folder($2)) folders[path_of($0)]
		next
	}
	{
		path = path_of($0)
		if (path in unchanged && unchanged[path] == describe($1, $3, $4, $5)) delete unchanged[path]
		else if (!(path in folders && is_folder($1))) print
	}
	END { for (path in unchanged) exit 1 }' "$2" -) || return
	[ -n "$outdated" ] || return 0
	printf '%s\n' "$outdated" | as_names | (cd "$1" && xargs -0 rm -rf)
}

# forget_inheritance COPY MARKED: a new file would inherit the default ACL of its folder. tar gives that ACL back.
forget_inheritance() {
	LC_ALL=C sed -n '/^+ 4/p' "$2" | as_names | (cd "$1" && xargs -0 setfattr -h -x system.posix_acl_default) 2>/dev/null || true
}
