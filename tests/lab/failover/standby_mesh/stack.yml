# Each request adds the task's hostname to a file, and gets the whole file.
services:
  log:
    image: busybox:1
    init: true
    command:
      - sh
      - -c
      - |
        mkdir -p /www/cgi-bin
        printf '#!/bin/sh\necho\nhostname >>/data/log\nsync /data/log\ncat /data/log\n' >/www/cgi-bin/add
        chmod +x /www/cgi-bin/add
        exec httpd -f -p 8080 -h /www
    ports: ["8080:8080"]
    volumes: ["data:/data"]

volumes: {data: {}}
