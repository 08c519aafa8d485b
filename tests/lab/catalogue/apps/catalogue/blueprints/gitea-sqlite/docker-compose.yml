services:
  gitea:
    image: packaged-gitea:1
    restart: always
    volumes: ["data:/data"]
volumes:
  data:
