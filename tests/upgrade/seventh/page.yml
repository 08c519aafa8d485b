services:
  page:
    image: busybox:1
    command: httpd -f -p 8000 -h /www
    init: true
    ports: ["8000:8000"]
    configs: [{source: page, target: /www/index.html}]
    secrets: [password]
  idle: {image: "busybox:1", command: sleep 86400, init: true, deploy: {mode: global}}
configs: {page: {content: hello}}
secrets: {password: {environment: POSTGRES_PASSWORD}}
