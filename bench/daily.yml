# What the daily loop deploys, with cloudlet and with Docker: one task that answers with a variable's value.

services:
  web:
    image: busybox:1
    command:
      - sh
      - -c
      - echo "$$WORD" >/tmp/index.html; trap exit TERM; httpd -f -p 80 -h /tmp & wait
    environment:
      WORD: ${WORD}
    ports:
      - {target: 80, published: "${PORT}", mode: host}
    deploy:
      placement:
        constraints: [node.labels.cloudlet.phone == phone-1]
