- about: a secret nobody declared
  file: |
    services:
      web:
        image: shop
        secrets: [tls]
  problems:
    - "services.web.secrets[0]: \"tls\": the file has no such secret; write it under the top-level key secrets"

- about: a secret without content
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {}}
  problems:
    - "secrets.tls: has no content; write one of file, environment or external: true"

- about: a secret with two contents
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {file: note.txt, environment: TLS}}
  problems:
    - "secrets.tls: has several contents; write one of file, environment or external: true"

- about: a secret whose file is not there
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {file: gone.pem}}
  problems:
    - "secrets.tls.file: file \"gone.pem\": No such file or directory; write the path of a file beside this one"

- about: a secret whose file is empty
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {file: empty}}
  problems:
    - "secrets.tls.file: the secret is empty, which Swarm refuses; change its content"

- about: a secret that is too large
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {file: large}}
  problems:
    - "secrets.tls.file: the secret is larger than 512000 bytes, which Swarm refuses; change its content"

- about: a secret of an undefined variable
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {environment: TLS_KEY}}
  problems:
    - "secrets.tls.environment: variable \"TLS_KEY\" is not defined; write it under the stack's variables or in the .env of a compose: folder, or run `make secret SET=TLS_KEY STACK=<lab>` for a secret"

- about: a secret in the file
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {content: hunter2}}
  problems:
    - "secrets.tls.content: a secret must not be in the file; write environment: NAME and put NAME under cloudlet:secrets"

- about: a secret with a driver
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {driver: vault}}
  problems:
    - "secrets.tls.driver: the phones have no driver for secrets; remove this key, and write file: or environment:"

- about: an external secret with a file
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {external: true, file: note.txt}}
  problems:
    - "secrets.tls.file: has no effect on an external secret; remove this key, or external"

- about: a secret with a bad name
  file: |
    services:
      web:
        image: shop
    
    secrets: {tls: {name: 'my secret', environment: KNOWN}}
  problems:
    - "secrets.tls.name: Swarm refuses this name; write at most 64 letters, digits, and - _ or . between them"

- about: a secret mode in quotes
  file: |
    services:
      web:
        image: shop
        secrets: [{source: tls, mode: '0400'}]
    secrets: {tls: {environment: KNOWN}}
  problems:
    - "services.web.secrets[0].mode: Docker reads a mode in quotes as a decimal number; write it without quotes, as in 0444"

- about: two secrets at one place
  file: |
    services:
      web:
        image: shop
        secrets: [a, {source: b, target: a}]
    secrets: {a: {environment: KNOWN}, b: {environment: KNOWN}}
  problems:
    - "services.web.secrets[1]: a second secret at the same target; write a different target for this one"

- about: a name without room for the fingerprint
  file: |
    services:
      web:
        image: shop
        user: shop
    configs: {nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn: {file: note.txt}}
  problems:
    - "configs.nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn: the name shop_nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn is longer than 55 characters; write a shorter one"

- about: a fixed name that is too long
  file: |
    services:
      web:
        image: shop
        user: shop
    configs: {page: {name: nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn, file: note.txt}}
  problems:
    - "configs.page.name: Swarm refuses this name; write at most 64 letters, digits, and - _ or . between them"
