# Says which of its two tasks answers.
services:
  web:
    image: busybox:1
    command: ["sh", "-c", "mkdir /www && hostname >/www/index.html && exec httpd -f -p 8080 -h /www"]
    ports: ["8080:8080"]
    deploy: {replicas: 2}
