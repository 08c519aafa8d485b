# For lib.sh: measures the disk with Docker's data, and makes room on it.
# shellcheck shell=sh

# docker_root FOLDER: the nearest existing folder for Docker's data. FOLDER is Docker's DockerRootDir,
# or empty if Docker does not answer.
docker_root() {
	local folder="$1"
	if [ -z "$folder" ] && [ -r /etc/docker/daemon.json ]; then
		folder=$(sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/docker/daemon.json)
	fi
	folder=${folder:-/var/lib/docker}
	until [ -d "$folder/" ]; do
		folder=${folder%/*}
	done
	printf '%s\n' "${folder:-/}"
}

free_mb() { df -Pm "$1" | awk 'NR == 2 { print $4 }'; }

# unwrap_times [FIELD] <LINES: corrects the times that stat has printed in this field, or in the first. On a 32-bit
# phone, BusyBox's stat prints a time after January 2038 as a negative number.
unwrap_times() { awk -v field="${1:-1}" '$field < 0 { $field = sprintf("%.0f", $field + 4294967296) } 1'; }

# copy_kilobytes FOLDER: the disk that a copy needs. A running service may delete a file that du has just listed.
copy_kilobytes() { du -sk "$1/" 2>/dev/null | cut -f 1; }

reserve_folder() { printf '%s\n' "$(docker_root '')/cloudlet-reserve"; }

# make_room [LAST]: if the disk is full, deletes one of the files 1 to LAST of keep_reserves.sh. It deletes only one,
# because a service may fill the room at once.
make_room() {
	local last="${1:-$RESERVE_FILES_FOR_STEPS}"
	local number
	(
		cd "$(reserve_folder)" || exit 0
		[ "$(free_mb .)" -lt "$FULL_DISK_MB" ] || exit 0
		# df does not show the blocks that only root may use, so try to write.
		if ! fallocate -l 4M probe; then
			for number in $(seq "$last"); do
				if rm "$number"; then
					break
				fi
			done
		fi
		rm -f probe
	) 2>/dev/null
}
