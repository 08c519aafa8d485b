services:
  wordpress:
    image: packaged-wordpress:1
    restart: always
    depends_on: {db: {condition: service_healthy}}
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_USER: root
      WORDPRESS_DB_PASSWORD: ${DB_PASSWORD}
  db:
    image: packaged-mysql:1
    restart: always
    environment: {MYSQL_DATABASE: blog, MYSQL_ROOT_PASSWORD: "${DB_PASSWORD}"}
    volumes: ["data:/var/lib/mysql"]
    healthcheck: {test: mariadb-admin ping, interval: 10s, start_period: 2m}
volumes:
  data:
