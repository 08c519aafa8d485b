# yaml-language-server: $schema=docs/Pulumi.schema.json
# An example to copy: a lab of four phones on their own wifi. `make new-lab NAME=<lab>` asks a few
# questions and writes such a file with your answers and secrets.
config:
  cloudlet:phones:
    phone-1: {address: 192.168.8.11, role: manager}
    phone-2: {address: 192.168.8.12, role: manager}
    phone-3: {address: 192.168.8.13, role: manager}
    # The database's volume stays on the phone with this label.
    phone-4: {address: 192.168.8.14, role: worker, labels: {storage: "true"}}
  # allowPasswords: the phones' password logs in over the USB cable only, not by wifi.
  cloudlet:ssh: {user: cloudlet, privateKeyFile: ~/.ssh/id_ed25519, allowPasswords: cable}
  # static: each phone keeps its address; gateway is the router's address.
  cloudlet:wifi: {ssid: cloudlet, forget: [ut-public], static: {gateway: 192.168.8.1}}
  cloudlet:stacks:
    portainer: {file: stacks/portainer.yml}
    # The original shop is stacks/go_coffee.yml. cloudlet's shop is stacks/shop/stack.yml,
    # and needs the registry.
    go_coffee: {file: stacks/shop/stack.yml}
  # Portainer has no open port; `make forward` reaches it. For an HTTPS hostname,
  # write this, and run `make up`:
  # cloudlet:names: {portainer: "https://portainer_portainer:9443"}
  # Phones back up each volume to other phones. `false` switches that off.
  # cloudlet:backup: {every: 6h, keep: 14}
  # The managers share this address, so that the ingress phone may die. Before you
  # use it, make sure that the router gives it to no other machine.
  # cloudlet:floatingAddress: 192.168.8.10
  # With a registry on a phone, stacks may have build:, and the lab downloads each image
  # of Docker Hub once for all phones.
  cloudlet:registry: {phone: phone-1}
  # mesh: published ports are open on every phone. Kernels without ip_vs need host: then
  # they are open on the first manager only.
  cloudlet:routing: mesh
  # The secrets are missing here. `make preview STACK=<lab>` names them; set each one as in
  #   pulumi config set --stack <lab> --secret wifiPassword
  #   pulumi config set --stack <lab> --secret --path secrets.POSTGRES_PASSWORD
