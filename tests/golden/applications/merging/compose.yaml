include: [db/compose.yaml]
services:
  web:
    extends: {file: common/base.yaml, service: base}
    environment: {KEPT: 1, EMPTIED: 1, GONE: 1}
    ports: ["80:80"]
    volumes: ["./one:/data"]
    depends_on: {erase: {condition: service_started, required: false}}
  job:
    extends: web
    profiles: [extra]
    command: work
    ports: !reset []
  proxy:
    image: proxy
    command: first
    ports: ["443:443", "443:443/udp"]
    environment: {OLD: 1}
  erase: {image: web, profiles: [tools], env_file: missing.env}
  dropped: {image: web}
