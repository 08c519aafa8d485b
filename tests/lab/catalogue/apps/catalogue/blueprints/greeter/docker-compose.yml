services:
  web:
    image: busybox:1
    init: true
    restart: always
    command: httpd -f -p 8080 -h /www
    volumes: ["../files/index.html:/www/index.html:ro"]
