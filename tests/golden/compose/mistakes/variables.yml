- about: a variable without a value and a message
  file: |
    services:
      web:
        image: shop
        hostname: ${GONE:?which one}
  problems:
    - "services.web.hostname: variable GONE is not defined (which one); write it under the stack's variables or in the .env of a compose: folder, give a default here, as in ${GONE:-…}, or run `make secret SET=GONE STACK=<lab>` for a secret"

- about: an empty variable
  file: |
    services:
      web:
        image: shop
        hostname: ${EMPTY:?}
  problems:
    - "services.web.hostname: variable EMPTY is empty; write it under the stack's variables or in the .env of a compose: folder, give a default here, as in ${EMPTY:-…}, or run `make secret SET=EMPTY STACK=<lab>` for a secret"

- about: a lone dollar
  file: |
    services:
      web:
        image: shop
        hostname: costs 5$
  problems:
    - "services.web.hostname: a $ without a variable's name; write $$ for a plain dollar sign"

- about: a brace left open
  file: |
    services:
      web:
        image: shop
        hostname: ${KNOWN
  problems:
    - "services.web.hostname: a ${ without its }; close it, or write $$ for a plain dollar sign"

- about: a brace without a name
  file: |
    services:
      web:
        image: shop
        hostname: ${}
  problems:
    - "services.web.hostname: ${ needs a variable's name after it, as in ${NAME}"

- about: an unknown form
  file: |
    services:
      web:
        image: shop
        hostname: ${KNOWN/a/b}
  problems:
    - "services.web.hostname: ${KNOWN…} is not a known form; write ${KNOWN}, ${KNOWN:-default}, ${KNOWN:?message} or ${KNOWN:+other}"

- about: a variable before a hyphen
  file: |
    services:
      web:
        image: shop
        hostname: $KNOWN-1
  problems:
    - "services.web.hostname: $KNOWN- can be read in two ways; write ${KNOWN} with braces"

- about: an undefined variable in a port, once
  file: |
    services:
      web:
        image: shop
        ports: ['${GONE}:80']
        deploy: {replicas: '${GONE}'}
  problems:
    - "services.web.deploy.replicas: variable GONE is not defined; write it under the stack's variables or in the .env of a compose: folder, give a default here, as in ${GONE:-…}, or run `make secret SET=GONE STACK=<lab>` for a secret"
    - "services.web.ports[0]: variable GONE is not defined, so a different port or address could be open; write it under the stack's variables or in the .env of a compose: folder. If it may be empty, write ${GONE:-}"

- about: several mistakes at once
  file: |
    services:
      web: {image: shop, ports: ['x'], zzz: 1}
      db: {hostname: '${GONE}'}
    volumes: {a: {external: 3}}
  problems:
    - "volumes.a.external: 3 is neither true nor false; write true or false"
    - "services.web.zzz: unknown key; remove it, or correct its name"
    - "services.web.ports[0]: \"x\" is not a port; write 8080:80, 8080:80/udp, 8000-8003:8000-8003 or the long form with target:"
    - "services.db: has no image; write image: with its name"

- about: a variable that leaves no image
  file: |
    services: {web: {image: '${GONE}'}}
  problems:
    - "services.web.image: variable GONE is not defined; write it under the stack's variables or in the .env of a compose: folder, give a default here, as in ${GONE:-…}, or run `make secret SET=GONE STACK=<lab>` for a secret"

- about: a password's hash
  file: |
    services:
      web:
        image: shop
        labels:
          - users=admin:$apr1$aBcDeFgH$xYz01/2
          - users=admin:$2y$05$aBcDeFgH
  problems:
    - "services.web.labels[0]: a password's hash, in which each $ would start a variable; write $$ for each $"
    - "services.web.labels[1]: a $ without a variable's name; write $$ for a plain dollar sign"

- about: one hash's $ among variables
  file: |
    services:
      web:
        image: shop
        environment: {HASH: "$y$j9T$abc", NAME: $KNOWN}
  problems:
    - "services.web.environment.HASH: a password's hash, in which each $ would start a variable; write $$ for each $"
