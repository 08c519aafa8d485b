services:
  web:
    image: shop
    ports: ["53:54/udp", "53:53/udp", "80", "81"]
    secrets: [{source: tls, target: one}, {source: tls, target: two}]
    healthcheck: {test: [CMD, first]}
    logging: {driver: json-file}
    networks:
      front: {aliases: [www], driver_opts: {mtu: 1400}}
      back: {driver_opts: {mtu: 1400}}
    tty: false
  other:
    image: other
    logging: {driver: syslog, options: {tag: first}}
networks:
  front: {attachable: true, labels: {shelf: top}}
  back:
volumes:
  data: {driver: local}
secrets:
  tls: {file: ../files/cert.pem, labels: {rotates: yearly}}
