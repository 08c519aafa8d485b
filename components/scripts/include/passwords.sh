# Checks a user's password.
# shellcheck shell=sh

# has_password USER PASSWORD: PAM's own helper knows each kind of hash.
has_password() { printf '%s\000' "$2" | unix_chkpwd "$1" nonull; }
