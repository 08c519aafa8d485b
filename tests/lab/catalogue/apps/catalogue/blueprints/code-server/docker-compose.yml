services:
  code-server:
    image: packaged-code-server:1
    restart: always
    environment: [PASSWORD]
    volumes: ["home:/home/coder"]
volumes:
  home:
