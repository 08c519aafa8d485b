# Three databases as anybody would write them, and a client on every phone, also on their home.
services:
  postgres:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD: x}
    volumes: ["postgres:/var/lib/postgresql/data"]
  mariadb:
    image: tests/databases:1
    command: mariadbd --user=mysql --bind-address=0.0.0.0 --skip-grant-tables --skip-name-resolve
    volumes: ["mariadb:/var/lib/mysql"]
  sqlite:
    image: tests/databases:1
    command: python3 /sqlite_server.py
    init: true
    volumes: ["sqlite:/data"]
  client:
    image: tests/databases:1
    command: python3 /writer.py write
    init: true
    configs: [{source: writer, target: /writer.py}]
    volumes: ["acknowledged:/acknowledged"]
    deploy: {mode: global}

configs:
  writer: {file: writer.py}

volumes: {postgres: {}, mariadb: {}, sqlite: {}, acknowledged: {}}
