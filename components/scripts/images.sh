# Docker does not know who brought an image. So, by each of its digests, a link here points to the digest by which
# services name it, or to `owner` if the phone had the image before cloudlet used it. As root:
#   images.sh claim STACK NAME=DIGEST...   records images that will come, and those of the stack's tasks
#   images.sh remove NEEDED...             removes cloudlet's images, except those with these digests
# shellcheck shell=sh
RECORD=$HELD/images

claim() {
	make_room
	used=$(docker ps -a --no-trunc -f "label=com.docker.stack.namespace=$1" --format '{{.Image}}' | sed -n 's/.*@//p')
	shift
	for image in $used "$@"; do
		case $used in *"${image%=*}"*) ;; *) case $found in *"${image%=*}"*) image=${image%=*}=owner ;; esac ;; esac
		[ -L "$RECORD/${image%=*}" ] || ln -s "${image#*=}" "$RECORD/${image%=*}" || true
	done
}

# is_unneeded NAME... Swarm pulls by digest, so an image with a tag is the owner's.
is_unneeded() {
	claimed=''
	for name; do
		case $name in *sha256:*) claimed=$(readlink "$RECORD/${name#*@}" || echo "$claimed") ;; *) return 1 ;; esac
		case " owner $needed " in *" ${claimed:-none} "*) return 1 ;; esac
	done
	[ -n "$claimed" ]
}

remove() {
	needed=$*
	echo "$found" | while read -r id names; do
		# shellcheck disable=SC2086
		is_unneeded "$id" $names || continue
		# Swarm keeps the containers of ended tasks. Docker refuses to remove a running one.
		docker ps -aq -f "ancestor=$id" -f label=com.docker.swarm.task.id | xargs -r docker rm -v || true
		[ -n "$(docker ps -aq -f "ancestor=$id")" ] || docker rmi -f "$id" || true
	done
	found=$(list_images)
	for link in "$RECORD"/*; do
		case "$found $needed" in *"${link##*/}"* | *"$(readlink "$link")"*) ;; *) rm -f "$link" ;; esac
	done
}

FORMAT='{{.Id}}{{range .RepoDigests}} {{.}}{{end}}{{range .RepoTags}} {{.}}{{end}}'
list_images() { ids=$(docker images -aq) && echo "$ids" | xargs -r docker image inspect -f "$FORMAT"; }

main() { flock 9 && mkdir -p "$RECORD" && found=$(list_images) && "$@"; } 9>/run/cloudlet-images

main "$@"
