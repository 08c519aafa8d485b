services:
  web:
    build: web
    restart: always
    env_file: .env
    ports: ["9000:80"]
    links: ["db:mysql"]
    volumes:
      - ./config.php:/etc/wordpress/config-default.php
      - ./uploads:/var/lib/wordpress/wp-content/uploads
  db:
    build: db
    restart: always
    env_file: .env
    volumes:
      - ./data:/var/lib/mysql
      - ./conf.d:/etc/mysql/mariadb.conf.d:ro
    healthcheck: {test: mariadb-admin ping, interval: 10s, start_period: 2m}
