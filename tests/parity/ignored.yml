# What Swarm does nothing with; the services run all the same.
services:
  web:
    image: shop/plain:1
    container_name: web
    expose: ["80"]
    links: [other]
    privileged: true
    security_opt: ["seccomp:unconfined"]
    userns_mode: host
    ipc: host
    cgroup_parent: /lab
    mac_address: 02:42:ac:11:00:02
    domainname: example
    network_mode: bridge
    depends_on: [other]
  other: {image: "shop/plain:1"}

x-notes: {anything: [goes, here]}
