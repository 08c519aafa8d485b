services:
  ihatemoney:
    image: packaged-ihatemoney:1
    restart: always
    environment: [ADMIN_PASSWORD, SECRET_KEY]
    volumes: ["data:/database"]
volumes:
  data:
