# Each port that another machine on the wifi reaches in a lab from `new-lab SHOP=none`, with the reason why it is open.
# The lab has Portainer, monitoring, a built image and an application from the catalogue. tests/lab/swarm/stranger compares.
every phone:
  22/tcp: SSH, by which cloudlet and the other phones log in. It takes no password over the wifi.
manager:
  80/tcp: The proxy. It serves the front page and the root certificate, and redirects all else to HTTPS.
  443/tcp: The proxy, with a login in front of each application that has none from cloudlet.
  8000/tcp: The page of stacks/hello, whose file publishes this port.
  guard/udp: A port from 61000 up for each service with a volume, so that it cannot start twice. Nothing listens behind it.
manager without a domain:
  5353/udp: mDNS, which answers for the hostnames that end in .local.
  random/udp of avahi-daemon: The port from which the mDNS server asks other servers. postmarketOS's firewall closes it.
