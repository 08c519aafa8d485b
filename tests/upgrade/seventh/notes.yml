services:
  web:
    image: busybox:1
    command: httpd -f -p 8001 -h /www
    init: true
    restart: always
    network_mode: host
    ports: [8001/tcp]
    volumes: ["./www:/www:ro"]
  tidy:
    image: busybox:1
    command: "true"
    volumes: ["data:/data"]
    x-cloudlet-schedule: "@daily"
volumes: {data: {}}
