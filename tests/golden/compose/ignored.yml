services:
  web:
    image: shop
    cgroup_parent: shop
    cgroupns_mode: host
    container_name: web
    domainname: example.org
    expose: ["80"]
    external_links: [other]
    ipc: host
    links: [db]
    mac_address: "02:42:ac:11:00:02"
    oom_score_adj: -500
    pid: host
    privileged: true
    security_opt: ["seccomp:unconfined"]
    userns_mode: host
  db:
    image: shop
    container_name: db
