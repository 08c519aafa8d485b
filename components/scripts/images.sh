# As root. Removes the images that cloudlet brought, and never those of the phone's owner.
#   images.sh claim STACK NAME=DIGEST...   records images that will come, and those of the stack's tasks
#   images.sh remove NEEDED...             removes cloudlet's images, except those with these digests
# shellcheck shell=sh

# Docker does not know who brought an image, so this folder records it. An image has several digests, and each is the
# name of a symbolic link here. The link points to the digest by which services name the image, or to the word `owner`
# if the phone had the image before cloudlet used it.
RECORD=$CLOUDLET_DIR/images
FORMAT='{{.Id}}{{range .RepoDigests}} {{.}}{{end}}{{range .RepoTags}} {{.}}{{end}}'

# Prints a line for each image, with its id and its names.
list_images() {
	local ids
	ids=$(docker images -aq) || return
	echo "$ids" | xargs -r docker image inspect -f "$FORMAT"
}

claim() {
	local used image name target
	make_room
	used=$(docker ps -a --no-trunc -f "label=com.docker.stack.namespace=$1" --format '{{.Image}}')
	used=$(echo "$used" | sed -n 's/.*@//p')
	shift
	for image in $used "$@"; do
		name=${image%=*}
		target=${image#*=}
		if contains "$images" "$name" && ! contains "$used" "$name"; then
			target=owner
		fi
		if [ ! -L "$RECORD/$name" ]; then
			ln -s "$target" "$RECORD/$name" || true
		fi
	done
}

# is_unneeded NAME...: whether cloudlet brought the image with these names, and $needed does not have it
is_unneeded() {
	local claimed=''
	local name
	for name; do
		# Swarm pulls by digest, so an image with a tag is the owner's.
		contains "$name" sha256: || return 1
		claimed=$(readlink "$RECORD/${name#*@}" || echo "$claimed")
		if contains " owner $needed " " ${claimed:-none} "; then
			return 1
		fi
	done
	[ -n "$claimed" ]
}

remove() {
	local needed="$*"
	local id names users link
	echo "$images" | while read -r id names; do
		# shellcheck disable=SC2086 # a list of names
		is_unneeded "$id" $names || continue
		# Swarm keeps the containers of ended tasks. Docker refuses to remove a running one.
		docker ps -aq -f "ancestor=$id" -f label=com.docker.swarm.task.id | xargs -r docker rm -v || true
		if users=$(docker ps -aq -f "ancestor=$id") && [ -z "$users" ]; then
			docker rmi -f "$id" || true
		fi
	done
	images=$(list_images)
	for link in "$RECORD"/*; do
		if ! contains "$images $needed" "${link##*/}" && ! contains "$images $needed" "$(readlink "$link")"; then
			rm -f "$link"
		fi
	done
}

main() {
	local images
	flock 9
	mkdir -p "$RECORD"
	images=$(list_images)
	"$@"
} 9>/run/cloudlet-images

main "$@"
