services:
  client:
    image: tests/databases:1
    command: python3 /client.py write
    init: true
    environment: {STACK: "${NAME}"}
    # Outside of every volume, on a phone that has no database.
    volumes: ["/var/log:/acknowledged"]
    deploy: {placement: {constraints: [node.labels.cloudlet.phone == phone-1]}}
