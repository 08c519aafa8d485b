name: cloudlet
description: A Docker Swarm out of old phones, and the applications that run on it.
runtime:
  name: python
  options:
    # Otherwise a uv.lock or poetry.lock, here or in a folder above, decides which Python runs.
    toolchain: pip
    virtualenv: .venv
# A lab's configuration is in Pulumi.<lab>.yaml, each key as cloudlet:KEY.
# Pulumi requires every key that is declared here without a default. So the optional keys are
# comments. docs/settings.md explains all of them; docs/Pulumi.schema.json is for editors.
config:
  phones:
    type: object
    description: >-
      the phones, by name: {address, role: manager or worker, hostKey, labels, ssh: {host, port, user},
      wifi: false or {ssid}, availability: active, pause or drain}
  ssh:
    type: object
    description: >-
      how cloudlet logs in to the phones, as in {user: cloudlet, privateKeyFile: ~/.ssh/id_ed25519}
  # password      the phones' password (secret), for first contact and if root asks for it again
  # phonePasswords  the passwords (secret) of those phones that have a different one, by phone
  # wifi          the wifi that the phones join: {ssid, forget: [networks]}
  # wifiPassword  the wifi's password (secret)
  # stacks        the applications, by name: {file: compose file, variables: {NAME: value}}; or
  #               files: [several], where later ones override earlier ones
  # lock          the file where the command `lock` records the exact version of each image
  # secrets       secret values, for ${NAME} in compose files and for their secrets
  # stackSecrets  secret values that only one stack sees, by stack
  # catalogue     where `add` and `search` find templates: a folder, or a .tar.gz file or its address
  # routing       where published ports are open: mesh (every phone, default) or host (entry phone)
  # entryAddress  the IPv4 address where a browser reaches published ports
  # floatingAddress  an address that no machine has; one healthy manager takes it
  # names         names for applications, with HTTPS: {wiki: wiki_web:80}
  # domain        a domain for these names; without it, they end with .local
  # authority     the root certificate and key that sign the names (secret); `up` writes it
  # certificate   your own certificate and key for the domain (secret)
  # engine        settings of Docker on every phone: {registryMirror, logMaxSize, logMaxFiles,
  #               exchangeNames, watchdog}
  # battery       how the phones charge: {ceiling: 80}
  # registry      a registry on a phone, for built images and copies from Docker Hub: {phone, port,
  #               cacheSize}
  # logins        logins for private images, by registry: {ghcr.io: {username, password (secret)}};
  #               docker.io is Docker Hub
  # backup        lets the phones copy the volumes of stacks: {every: 6h, keep: 14, to: [places]}
  # backupPassword  the password that encrypts these copies (secret)
  # swarm         {addressPool, addressPoolMask, certificateExpiry, heartbeat, dataPathPort}
  # tokenEpoch    a higher number makes new join tokens, and the old ones stop working
  # cleanup       what `make down` also removes from the phones: a list of images, volumes
