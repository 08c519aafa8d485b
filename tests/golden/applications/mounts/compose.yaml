services:
  web:
    image: web
    tmpfs: [/tmp, "/run:size=1m"]
    ports:
      - 3000
      - 127.0.0.1:5432:5432
      - "[::1]:5433:5432"
      - 0.0.0.0:53:53/udp
      - "[::]:53:53/udp"
      - 7000-7001:7000-7001
      - 8000-8002:80
      - {target: 90, published: "90", host_ip: 127.0.0.1}
      - {target: 91, published: 91, name: admin}
    volumes:
      - ./data/:/data/:z
      - /srv/notes:/notes
      - ~/music:/music
      - ./Caddyfile:/etc/Caddyfile
      - ./conf.d:/etc/conf.d:ro
      - {type: bind, source: logs, target: /logs}
      - /etc/localtime:/etc/localtime:ro
      - uploads:/files
      - /cache
  watch: {image: watch, network_mode: host, ports: ["99:99"]}
volumes: {uploads: {name: shared}}
