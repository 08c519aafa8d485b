services:
  short:
    image: shop
    ports:
      - 3000
      - "9090-9091:8080-8081"
      - "49100:22/udp"
      - "8001:8001"
      - "5000-5002:5000"
      - "6060:6060/TCP"
      - "7000-7001"
      - "8002:53"
      - "8002:53/udp"
      - "0.0.0.0:8003:80"
  long:
    image: shop
    ports:
      - {target: 80, published: 8080, protocol: udp, mode: host}
      - target: 81
      - target: 82
        published: 8082
        mode: ingress
        protocol: sctp
  on_one_address:
    image: shop
    ports:
      - "0.0.0.0:8090:80"
      - "[::]:8091:80"
  same_port_on_hosts:
    image: shop
    ports:
      - {target: 80, published: 8080, protocol: udp, mode: host}
