# Where a volume's files are, and what cloudlet puts beside them.
# shellcheck shell=sh disable=SC2034

# A container that still runs keeps the files that it started with, even after swap renamed their folder.
NEW=cloudlet.new
OLD=cloudlet.old
# Folders that are half written or half deleted have this name and a number, so that swap never takes one.
PART=cloudlet.part
# Stands beside a volume that unpack made, until it gets its files: an interrupted restore must not look done.
WAITS=cloudlet.waits

folder_of() { docker volume inspect --format '{{.Mountpoint}}' "$1" 2>/dev/null; }
