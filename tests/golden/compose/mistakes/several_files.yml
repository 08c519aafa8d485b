- about: an unknown key in the second file
  file: |
    services: {web: {image: shop}}
  second: |
    services: {web: {imgae: shop}}
  problems:
    - "second.yml: services.web.imgae: unknown key; write image"

- about: no image in either file
  file: |
    services: {web: {user: shop}}
  second: |
    services: {web: {hostname: shop}}
  problems:
    - "services.web: has no image; write image: with its name"

- about: something to build in the second file
  file: |
    services: {web: {user: shop}}
  second: |
    services: {web: {build: .}}
  problems:
    - "second.yml: services.web.build: the phones need a registry from which they pull the image; write `cloudlet:registry: {phone: phone-1}` into the lab's file, or push the image yourself and write image: with its name here"

- about: a wrong form in a file that is gone over
  file: |
    services: {web: {image: shop, hostname: [a]}}
  second: |
    services: {web: {hostname: a}}
  problems:
    - "services.web.hostname: must be text, not a list"

- about: a variable that only the second file asks for
  file: |
    services: {web: {image: shop}}
  second: |
    services: {web: {image: 'shop:${GONE}'}}
  problems:
    - "second.yml: services.web.image: variable GONE is not defined; write it under the stack's variables or in the .env of a compose: folder, give a default here, as in ${GONE:-…}, or run `make secret SET=GONE STACK=<lab>` for a secret. Without it \"shop:${GONE}\" is not an image"

- about: versions that differ
  file: |
    version: "3.8"
    services: {web: {image: shop}}
  second: |
    version: "3.7"
    services: {db: {image: shop}}
  problems:
    - "version: docker stack deploy refuses files whose versions differ; remove the line"
    - "second.yml: version: docker stack deploy refuses files whose versions differ; remove the line"

- about: a version in one file only
  file: |
    services: {web: {image: shop}}
  second: |
    version: "3.8"
    services: {db: {image: shop}}
  problems:
    - "second.yml: version: docker stack deploy refuses files whose versions differ; remove the line"

- about: a second file without anything
  file: |
    services: {web: {image: shop}}
  second: |
    # later
  problems:
    - "second.yml: the file is empty; write at least one service under services"

- about: a test and its end
  file: |
    services: {web: {image: shop, healthcheck: {test: 'exit 0'}}}
  second: |
    services: {web: {healthcheck: {disable: true}}}
  problems:
    - "second.yml: services.web.healthcheck.disable: does not go together with a test; remove one of them"

- about: a global service with the replicas of the first file
  file: |
    services: {web: {image: shop, deploy: {replicas: 2}}}
  second: |
    services: {web: {deploy: {mode: global}}}
  problems:
    - "services.web.deploy.replicas: a global service runs once on every node; remove this key, or write mode: replicated"

- about: two secrets at one place, one in each file
  file: |
    services: {web: {image: shop, secrets: [a]}}
    secrets: {a: {environment: KNOWN}, b: {environment: KNOWN}}
  second: |
    services: {web: {secrets: [{source: b, target: a}]}}
  problems:
    - "second.yml: services.web.secrets[0]: a second secret at the same target; write a different target for this one"

- about: a port of a service in each file
  file: |
    services: {web: {image: shop, ports: ['80:80']}}
  second: |
    services: {db: {image: shop, ports: ['80:80']}}
  problems:
    - "second.yml: services.db.ports: services.web publishes port 80 already; publish a different port"

- about: services that wait for each other across files
  file: |
    services: {a: {image: shop, depends_on: [b]}, b: {image: shop}}
  second: |
    services: {b: {depends_on: [a]}}
  problems:
    - "services.a.depends_on: the services wait for each other (a → b → a); remove one of the links"

- about: a mapping and a list that do not fit together
  file: |
    services: {web: {image: shop, deploy: {placement: {constraints: [node.role == worker]}}}}
  second: |
    services: {web: {deploy: {placement: {constraints: node.role == manager}}}}
  problems:
    - "second.yml: services.web.deploy.placement.constraints: must be a list, not \"node.role == manager\""

- about: a mapping over which text goes
  file: |
    services: {web: {image: shop, deploy: {replicas: 2}}}
  second: |
    services: {web: {deploy: two}}
  problems:
    - "second.yml: services.web.deploy: must be a mapping, not \"two\""

- about: networks that are a number
  file: |
    services: {web: {image: shop, networks: [default]}}
  second: |
    services: {web: {networks: 5}}
  problems:
    - "second.yml: services.web.networks: must be a mapping, not 5"

- about: a refused key in a file that is gone over
  file: |
    services: {web: {image: shop, extends: base}}
  second: |
    services: {web: {image: shop}}
  problems:
    - "services.web.extends: Swarm does not support extends; write the whole service into this file, or use a YAML anchor; or write compose: instead of file: in the lab's file"
