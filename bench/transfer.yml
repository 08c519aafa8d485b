# Two services on different phones, between which bench/encryption.py measures the throughput.

services:
  server:
    image: busybox:1
    command: [sh, -c, "truncate -s 100M /tmp/file && exec httpd -f -h /tmp"]
    init: true
    deploy:
      placement: {constraints: [node.labels.cloudlet.phone == phone-2]}
  client:
    image: busybox:1
    command: [sleep, inf]
    init: true
    deploy:
      placement: {constraints: [node.labels.cloudlet.phone == phone-1]}
