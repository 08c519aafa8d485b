- about: an unknown key
  file: |
    services:
      web:
        image: shop
        imgae: x
  problems:
    - "services.web.imgae: unknown key; write image"

- about: an unknown key that resembles none
  file: |
    services:
      web:
        image: shop
        zzz: x
  problems:
    - "services.web.zzz: unknown key; remove it, or correct its name"

- about: a line break in a name
  file: |
    services: {web: {image: "a\nb"}}
  problems:
    - "services.web.image: \"a\\nb\" is not an image; remove the spaces"

- about: an image by its address
  file: |
    services: {web: {image: "http://registry/shop"}}
  problems:
    - "services.web.image: \"http://registry/shop\" is not an image; write name, name:tag or name@sha256:…"

- about: an image with two tags
  file: |
    services: {web: {image: "shop:1:2"}}
  problems:
    - "services.web.image: \"shop:1:2\" is not an image; write name, name:tag or name@sha256:…"

- about: an image with half a digest
  file: |
    services: {web: {image: "shop@sha256:0"}}
  problems:
    - "services.web.image: \"shop@sha256:0\" is not an image; write name, name:tag or name@sha256:…"

- about: an image in upper case
  file: |
    services: {web: {image: "Shop/Web"}}
  problems:
    - "services.web.image: \"Shop/Web\" is not an image; write it in lower-case letters"

- about: an empty image
  file: |
    services: {web: {image: ''}}
  problems:
    - "services.web.image: is empty; write a value, or remove this key"

- about: a number as an image
  file: |
    services: {web: {image: 5}}
  problems:
    - "services.web.image: must be text, not 5; write \"5\""

- about: an image with a space
  file: |
    services: {web: {image: a b}}
  problems:
    - "services.web.image: \"a b\" is not an image; remove the spaces"

- about: a memory limit of old
  file: |
    services:
      web:
        image: shop
        mem_limit: 64m
  problems:
    - "services.web.mem_limit: Swarm uses a different key for this; write deploy.resources.limits.memory; or write compose: instead of file: in the lab's file"

- about: extends
  file: |
    services:
      web:
        image: shop
        extends: {service: base}
  problems:
    - "services.web.extends: Swarm does not support extends; write the whole service into this file, or use a YAML anchor; or write compose: instead of file: in the lab's file"

- about: a profile
  file: |
    services:
      web:
        image: shop
        profiles: [dev]
  problems:
    - "services.web.profiles: Swarm runs every service of a file; remove the whole service if it must not run; or write compose: instead of file: in the lab's file"

- about: a number as text
  file: |
    services:
      web:
        image: shop
        user: 1000
  problems:
    - "services.web.user: must be text, not 1000; write \"1000\""

- about: a quote left open
  file: |
    services:
      web:
        image: shop
        command: echo 'a
  problems:
    - "services.web.command: has a quote left open; close it, or write the words as a list"

- about: a command that is a number
  file: |
    services:
      web:
        image: shop
        command: [sleep, 5]
  problems:
    - "services.web.command[1]: must be text, not 5; write \"5\""

- about: a label that is neither text nor number
  file: |
    services:
      web:
        image: shop
        labels: {a: true, b: [1]}
  problems:
    - "services.web.labels.a: must be text or a number; write \"true\" in quotes"
    - "services.web.labels.b: must be text or a number, not a list"

- about: a label list with an empty name
  file: |
    services:
      web:
        image: shop
        labels: ['=x']
  problems:
    - "services.web.labels[0]: must be KEY=value"

- about: a colon in a list of variables
  file: |
    services:
      web:
        image: shop
        environment:
          - GREETING: hello
  problems:
    - "services.web.environment[0]: must be KEY=value; write = instead of the colon and its space"

- about: a dash without a space
  file: |
    services:
      web:
        image: shop
        ports:
          -8000:80
        environment:
          -GREETING=hello
  problems:
    - "services.web.ports: must be a list, not \"-8000:80\"; write a space after the dash"
    - "services.web.environment: must be a mapping or a list, not \"-GREETING=hello\"; write a space after the dash"

- about: keys that are not indented under their service
  file: |
    services:
      web:
      image: shop:1
      ports: ["8000:80"]
  problems:
    - "services.image: is a key of a service; indent it under web"
    - "services.ports: is a key of a service; indent it under web"

- about: a key that is not indented under a service whose name is a key, too
  file: |
    services:
      web: {image: shop}
      dns: {image: resolver}
      x-cloudlet-schedule: "30 3 * * *"
      tty: true
  problems:
    - "services.tty: is a key of a service; indent it under dns"

- about: a value with a colon in a list of variables
  file: |
    services:
      web:
        image: shop
        environment:
          - MESSAGE=Error: none
  problems:
    - "services.web.environment[0]: must be KEY=value; write the whole item in quotes"

- about: text instead of a flag
  file: |
    services:
      web:
        image: shop
        read_only: maybe
  problems:
    - "services.web.read_only: \"maybe\" is neither true nor false; write true or false"

- about: an address that is none
  file: |
    services:
      web:
        image: shop
        dns: [10.0.0.300]
  problems:
    - "services.web.dns[0]: \"10.0.0.300\" is not an IP address; write one such as 192.168.8.1"

- about: a host without an address
  file: |
    services:
      web:
        image: shop
        extra_hosts: [db]
  problems:
    - "services.web.extra_hosts[0]: \"db\" is not a host with an address; write name=192.168.8.1"

- about: a duration without a unit
  file: |
    services:
      web:
        image: shop
        stop_grace_period: 30
  problems:
    - "services.web.stop_grace_period: 30 is not a duration; write a number with a unit, such as 30s"

- about: a duration with a wrong unit
  file: |
    services:
      web:
        image: shop
        stop_grace_period: 30 sec
  problems:
    - "services.web.stop_grace_period: \"30 sec\" is not a duration; write a number with a unit, such as 30s, 1m30s or 24h"

- about: a logging key that is unknown
  file: |
    services:
      web:
        image: shop
        logging: {drivers: syslog}
  problems:
    - "services.web.logging.drivers: unknown key; write driver"

- about: an unknown restart
  file: |
    services:
      web:
        image: shop
        restart: sometimes
  problems:
    - "services.web.restart: \"sometimes\" is unknown; write always, on-failure, on-failure:3, unless-stopped or \"no\""

- about: services that wait for each other
  file: |
    services:
      a: {image: a, depends_on: [b]}
      b: {image: b, depends_on: [c]}
      c: {image: c, depends_on: [b]}
  problems:
    - "services.b.depends_on: the services wait for each other (b → c → b); remove one of the links"

- about: a credential for Windows
  file: |
    services:
      web:
        image: shop
        credential_spec: {file: a.json}
  problems:
    - "services.web.credential_spec: is for Windows only; remove this key"

- about: dependencies as text
  file: |
    services:
      web:
        image: shop
        depends_on: db
  problems:
    - "services.web.depends_on: must be a list, not \"db\""

- about: an image in curly quotes
  file: |
    services: {web: {image: “shop”}}
  problems:
    - "services.web.image: \"“shop”\" is not an image; write plain quotes or none"

- about: a ulimit with one side
  file: |
    services:
      web:
        image: shop
        ulimits: {nofile: {soft: 1024}}
  problems:
    - "services.web.ulimits.nofile: must have both soft and hard, or be one number"

- about: a ulimit whose sides are changed round
  file: |
    services:
      web:
        image: shop
        ulimits: {nofile: {soft: 2048, hard: 1024}}
  problems:
    - "services.web.ulimits.nofile.soft: is more than hard; write at most 1024"

- about: a dependency that never ends
  file: |
    services:
      db: {image: a}
      web: {image: a, depends_on: {db: {condition: service_completed_successfully}}}
  problems:
    - "services.web.depends_on: Swarm starts db again each time it ends; write deploy.restart_policy.condition: on-failure at services.db"
