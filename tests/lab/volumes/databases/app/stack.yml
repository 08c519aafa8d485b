# As anybody would write it: no label, no lock, no constraint.
services:
  postgres:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD: x, RELEASE: "${RELEASE:-1}"}
    volumes: ["postgres:/var/lib/postgresql/data"]
  mariadb:
    image: tests/databases:1
    command: mariadbd --user=mysql --bind-address=0.0.0.0 --skip-grant-tables --skip-name-resolve
    environment: {RELEASE: "${RELEASE:-1}"}
    volumes: ["mariadb:/var/lib/mysql"]
  redis:
    image: tests/databases:1
    command: redis-server --dir /data --protected-mode no
    environment: {RELEASE: "${RELEASE:-1}"}
    volumes: ["redis:/data"]
  sqlite:
    image: tests/databases:1
    command: python3 /sqlite_server.py
    init: true
    environment: {RELEASE: "${RELEASE:-1}"}
    volumes: ["sqlite:/data"]

volumes: {postgres: {}, mariadb: {}, redis: {}, sqlite: {}}
