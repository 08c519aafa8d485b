services:
  db:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD: "${DB_PASSWORD}"}
    volumes: ["data:/var/lib/postgresql/data"]
    configs: [motto]
    deploy: {resources: {limits: {memory: 256M}}}
volumes: {data: {}}
configs: {motto: {name: motto, content: fresh}}
