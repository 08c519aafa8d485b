services:
  otterwiki:
    image: packaged-otterwiki:1
    restart: always
    volumes: ["data:/app-data"]
volumes:
  data:
