# Settings: https://coder.com/docs/code-server/FAQ
# It has one password and no sign-up. Whoever knows the password has a shell in this container.
services:
  code-server:
    image: codercom/code-server:4.151.0
    restart: unless-stopped
    environment:
      PASSWORD: ${PASSWORD}
    volumes:
      - code-server-home:/home/coder
    healthcheck:
      test: [CMD, curl, -fsSo, /dev/null, "http://127.0.0.1:8080/healthz"]
      interval: 30s
      timeout: 10s
      start_period: 5m
      start_interval: 2s
    deploy:
      # Extensions and the programs in its terminal count, too.
      resources: {limits: {memory: 1G}}

volumes:
  code-server-home:
