# What one lab changes.
services:
  web:
    image: shop:2
    command: serve --loud
    environment: [GREETING=good day, NEW=1, NOT_EMPTIED=, FROM_FIRST]
    labels: [shelf=bottom, new]
    hostname: ""
    read_only: false
    stop_grace_period: 0s
    init: true
    dns: [192.168.8.2]
    cap_add: [SYS_TIME]
    extra_hosts: ["printer:192.168.8.7"]
    healthcheck: {interval: 0s, timeout: 2s, retries: 0, start_period: 1m}
    logging: {options: {max-size: 1m}}
    networks:
      back: {aliases: [shop]}
    ports: ["8080:81", {target: 82, published: 9001, mode: host}]
    volumes: [{type: tmpfs, target: /srv}, "/var/log:/logs"]
    secrets: [{source: tls, mode: 0400}]
    sysctls: [net.core.somaxconn=2048, net.ipv4.tcp_syncookies=0]
    depends_on: [cache]
    deploy:
      replicas: 0
      labels: {cloudlet.page.80: The shop}
      update_config: {parallelism: 0, delay: 0s, max_failure_ratio: 0.5}
      restart_policy: {condition: on-failure, delay: 0s, max_attempts: 0}
      placement:
        constraints: [node.labels.shelf == top]
        preferences: [{spread: node.id}]
        max_replicas_per_node: 0
      resources:
        limits: {memory: 128M}
        reservations: {memory: 32M}
  db:
    env_file: ../files/more.env
    environment: {CUPS: ""}
  cache: {image: cache}
