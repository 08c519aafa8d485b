# Nothing of it is defined: as with Docker, all of it is empty. An image or a volume needs :- for that.
services:
  web:
    image: shop:1${GONE_TAG:-}
    command: serve $GONE_HOST
    environment: {A: "${GONE_A}", GONE_TOO: , PLAIN: "${GONE_A}"}
    volumes: ["${GONE_PATH:-}data:/data"]
    networks: [front, back]
  list:
    image: shop
    environment: [GONE_FROM_LIST, "A=${GONE_A}"]
    secrets: [token]
networks:
  front: {name: "${GONE_NAME}"}
  back: {external: true, name: ""}
volumes:
  data: {name: "${GONE_NAME:-}"}
secrets:
  token: {name: "", file: files/cert.pem}
