- about: a port that is none
  file: |
    services:
      web:
        image: shop
        ports: ['http:80']
  problems:
    - "services.web.ports[0]: \"http:80\" is not a port; write 8080:80, 8080:80/udp, 8000-8003:8000-8003 or the long form with target:"

- about: a port out of range
  file: |
    services:
      web:
        image: shop
        ports: ['80:70000']
  problems:
    - "services.web.ports[0]: \"80:70000\" is not a port; write 8080:80, 8080:80/udp, 8000-8003:8000-8003 or the long form with target:"

- about: ranges of different lengths
  file: |
    services:
      web:
        image: shop
        ports: ['8000-8003:80-81']
  problems:
    - "services.web.ports[0]: \"8000-8003:80-81\" is not a port; write 8080:80, 8080:80/udp, 8000-8003:8000-8003 or the long form with target:"

- about: a range backwards
  file: |
    services:
      web:
        image: shop
        ports: ['8003-8000:8003-8000']
  problems:
    - "services.web.ports[0]: \"8003-8000:8003-8000\" is not a port; write 8080:80, 8080:80/udp, 8000-8003:8000-8003 or the long form with target:"

- about: a protocol that is unknown
  file: |
    services:
      web:
        image: shop
        ports: ['80:80/icmp']
  problems:
    - "services.web.ports[0]: \"80:80/icmp\" is not a port; write 8080:80, 8080:80/udp, 8000-8003:8000-8003 or the long form with target:"

- about: an address that is no address
  file: |
    services:
      web:
        image: shop
        ports: ['lan:80:80']
  problems:
    - "services.web.ports[0]: \"lan:80:80\" must start with an IP address; write 8080:80, 8080:80/udp, 8000-8003:8000-8003 or the long form with target:"

- about: a long port without a target
  file: |
    services:
      web:
        image: shop
        ports: [{published: 80}]
  problems:
    - "services.web.ports[0]: has no target; write target: with the port inside the container"

- about: a long port with a host address
  file: |
    services:
      web:
        image: shop
        ports: [{target: 80, host_ip: 192.168.8.11}]
  problems:
    - "services.web.ports[0].host_ip: Swarm cannot publish a port on one address only; remove the address to open the port to the lab's network, or write 127.0.0.1 to keep it closed"

- about: a long port with an unknown mode
  file: |
    services:
      web:
        image: shop
        ports: [{target: 80, mode: mesh}]
  problems:
    - "services.web.ports[0].mode: \"mesh\" is unknown; write ingress or host"

- about: a port published twice
  file: |
    services:
      web:
        image: shop
        ports: ['80:80', {target: 81, published: 80}]
  problems:
    - "services.web.ports[1]: publishes port 80, as services.web.ports[0] does; remove one of the two"

- about: a port published by two services
  file: |
    services:
      a: {image: a, ports: ['80:80']}
      b: {image: b, ports: ['80:81']}
  problems:
    - "services.b.ports: services.a publishes port 80 already; publish a different port"

- about: ports as a mapping
  file: |
    services:
      web:
        image: shop
        ports: {80: 80}
  problems:
    - "line 4, column 13: not valid YAML: write each port as a list item without spaces, as in - \"8000:80\""

- about: a space after the colon of a port
  file: |
    services:
      web:
        image: shop
        ports:
          - 8000: 80
  problems:
    - "line 5, column 9: not valid YAML: write each port as a list item without spaces, as in - \"8000:80\""

- about: ports as a mapping of text
  file: |
    services:
      web:
        image: shop
        ports: {'80': 80}
  problems:
    - "services.web.ports: must be a list, not a mapping"

- about: mesh ports without addresses
  file: |
    services:
      web:
        image: shop
        ports: ['80:80']
        deploy: {endpoint_mode: dnsrr}
  problems:
    - "services.web.ports: Swarm cannot publish ports through its mesh with endpoint_mode dnsrr; write mode: host for each port, or endpoint_mode: vip"

- about: a port of the mesh and of the host
  file: |
    services:
      a: {image: a, ports: ['80:80']}
      b: {image: b, ports: [{target: 80, published: 80, mode: host}]}
  problems:
    - "services.b.ports: services.a publishes port 80 already; publish a different port"
