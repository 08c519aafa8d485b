- about: a capability given twice
  file: |
    services: {web: {image: shop, cap_drop: [ALL, ALL]}}
  problems:
    - "services.web.cap_drop: has the same item twice; remove one of them"

- about: a size without quotes
  file: |
    services: {web: {image: shop, deploy: {resources: {reservations: {memory: 67108864}}}}}
  problems:
    - "services.web.deploy.resources.reservations.memory: must be text, not 67108864; write \"67108864\""

- about: an owner without quotes
  file: |
    services: {web: {image: shop, secrets: [{source: tls, uid: 103}]}}
    secrets: {tls: {environment: KNOWN}}
  problems:
    - "services.web.secrets[0].uid: must be text, not 103; write \"103\""

- about: a version without quotes
  file: |
    version: 3.8
    services: {web: {image: shop}}
  problems:
    - "version: must be in quotes; you can also remove this line, because nothing needs it"

- about: a label without a name
  file: |
    services: {web: {image: shop, labels: {'': nameless}}}
  problems:
    - "services.web.labels: has an entry without a name; write one, or remove the entry"

- about: a dependency without a condition
  file: |
    services: {web: {image: shop, depends_on: {db: {restart: true}}}, db: {image: db}}
  problems:
    - "services.web.depends_on.db: has no condition; write condition: and its value"

- about: a name that no section knows
  file: |
    services: {web: {image: shop}}
    networks: {'front net': {}}
  problems:
    - "networks.front net: the Compose specification does not allow this name; write letters, digits and . _ or -"

- about: the same port twice
  file: |
    services: {web: {image: shop, ports: [80, 80]}}
  problems:
    - "services.web.ports: has the same item twice; remove one of them"

- about: a truth value as a driver's option
  file: |
    services: {web: {image: shop}}
    volumes: {data: {driver: local, driver_opts: {fast: true}}}
  problems:
    - "volumes.data.driver_opts.fast: must be text or a number; write \"true\" in quotes"

- about: an address range of a network
  file: |
    services: {web: {image: shop, networks: [front]}}
    networks: {front: {ipam: {config: [{subnet: 10.30.0.0/24, gateway: 10.30.0.1}]}}}
  problems:
    - "networks.front.ipam.config[0].gateway: docker stack deploy has no such key; remove this key"

- about: a network's priority
  file: |
    services: {web: {image: shop, networks: {front: {priority: 5}}}}
    networks: {front: }
  problems:
    - "services.web.networks.front.priority: docker stack deploy has no such key; remove this key"

- about: jobs
  file: |
    services: {web: {image: shop}}
    jobs: {nightly: {image: shop}}
  problems:
    - "jobs: a file for Swarm has no such section; write a service with deploy.mode: replicated-job, or with x-cloudlet-schedule"

- about: a file of labels
  file: |
    services: {web: {image: shop, label_file: labels}}
  problems:
    - "services.web.label_file: docker stack deploy has no such key; write the labels under labels; or write compose: instead of file: in the lab's file"

- about: a size with thousands of digits
  file: |
    services: {web: {image: shop, deploy: {resources: {limits: {memory: "1111111111111111111111111111111111111111111111G"}}}}}
  problems:
    - "services.web.deploy.resources.limits.memory: \"1111111111111111111111111111111111111111111111G\" is larger than Docker can count; write a smaller size, such as 1G"

- about: half a character
  file: "services: {web: {image: shop, labels: {a: \"\\ud800\"}}}"
  problems:
    - "line 1, column 46: not valid YAML: this escape is no whole character; write the character itself"

- about: variables within variables without end
  file: "services: {web: {image: '${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-${A:-x}}}}}}}}}}}}}}}}}}}}}}'}}"
  problems:
    - "services.web.image: more than 20 variables inside each other; use fewer"
