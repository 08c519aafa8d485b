# DokuWiki, written as for `docker compose up`. docs/guides/applications.md runs it on the phones.
services:
  web:
    build: image
    restart: unless-stopped
    mem_limit: 256m
    ports:
      # Not for the network, because the login needs HTTPS.
      - "${CLOUDLET_HTTP_BIND:-127.0.0.1}:${WIKI_PORT}:80"
    environment:
      ADMIN_PASSWORD: ${WIKI_PASSWORD:?choose one in .env}
    volumes:
      - ./data:/var/lib/dokuwiki/data
      - ./users:/var/lib/dokuwiki/acl
      - ./local.php:/etc/dokuwiki/local.php:ro
    deploy:
      labels: ["cloudlet.page.${WIKI_PORT}=Wiki"]

  # DokuWiki never removes old files from its cache.
  cleaner:
    image: busybox:1
    restart: unless-stopped
    init: true
    command: sh -c 'while sleep 1d; do find /data/cache -type f -mtime +30 -exec rm {} +; done'
    depends_on: [web]
    volumes:
      - ./data:/data
