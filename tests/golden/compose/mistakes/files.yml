- about: an empty file
  file: ""
  problems:
    - "the file is empty; write at least one service under services"

- about: a list instead of a mapping
  file: |
    - services
  problems:
    - "must be a mapping with services; write services: and the services below it"

- about: a tab as indentation
  file: "services:\n\tweb: {}\n"
  problems:
    - "line 2: a tab as indentation; write spaces"

- about: a bracket left open
  file: |
    services: [web
  problems:
    - "line 1, column 11: not valid YAML: the [ is not closed, or a comma is missing"

- about: a quote left open
  file: |
    services: {web: {image: 'shop}}
  problems:
    - "line 1, column 25: not valid YAML: the quote is not closed"

- about: a key without a colon
  file: |
    services
      web: {image: a}
  problems:
    - "line 2, column 6: not valid YAML: YAML allows no key here; check the indentation of this line and of the line before, and the colon there, or quote a value that contains \": \""

- about: a key without a space after its colon
  file: |
    services:
      web:
        image:shop
        command: a
  problems:
    - "line 3, column 5: not valid YAML: write a space after image:"

- about: a key without a space after its colon, below another key
  file: |
    services:
      web:
        command: a
        image:shop
        ports: []
  problems:
    - "line 4, column 5: not valid YAML: write a space after image:"

- about: an only key without a space after its colon
  file: |
    services:
      web:
        image:shop
  problems:
    - "services.web: write a space after image:"
    - "services.web: has no image; write image: with its name"

- about: a key too much below an image of a list
  file: |
    services:
      web:
        cache_from:
          - redis:7
            image: shop
  problems:
    - "line 5, column 14: not valid YAML: YAML allows no key here; check the indentation of this line and of the line before, and the colon there, or quote a value that contains \": \""

- about: a line that is indented too far
  file: |
    services:
      web: {image: a}
       db: {image: a}
  problems:
    - "line 3, column 4: not valid YAML: this line has a different indentation than the lines around it"

- about: a value that begins with a mark
  file: |
    services: {web: {image: @shop}}
  problems:
    - "line 1, column 25: not valid YAML: a value that begins with @ must be in quotes"

- about: a key given twice
  file: |
    services:
      web: {image: a}
      web: {image: b}
  problems:
    - "line 3, column 3: not valid YAML: the key web is given twice"

- about: a key that is a number
  file: |
    services:
      1: {image: a}
  problems:
    - "line 2, column 3: not valid YAML: a key must be text; write it in quotes"

- about: an unknown anchor
  file: |
    services: *gone
  problems:
    - "line 1, column 11: not valid YAML: no anchor above has this name; a value that begins with * must be in quotes"

- about: an anchor within itself
  file: |
    services: &a
      web: *a
  problems:
    - "line 1, column 11: not valid YAML: an anchor contains itself"

- about: a merge of text
  file: |
    services:
      web: {<<: text}
  problems:
    - "line 2, column 13: not valid YAML: << takes a mapping or a list of mappings"

- about: a number that is said to be one
  file: |
    services: {web: {image: !!int shop}}
  problems:
    - "line 1, column 25: not valid YAML: the tag !!int does not fit its value"

- about: a tag of another program
  file: |
    services: {web: {image: !vault shop}}
  problems:
    - "line 1, column 25: not valid YAML: compose files cannot have this tag; remove it, or write the value in quotes"

- about: two documents
  file: |
    services: {web: {image: a}}
    ---
    services: {}
  problems:
    - "line 2, column 1: not valid YAML: expected a single document in the stream, but found another document"

- about: a control character
  file: "services: \u0001\n"
  problems:
    - "not valid YAML: it contains characters that YAML forbids"

- about: an unknown section
  file: |
    service: {}
    services: {web: {image: shop}}
  problems:
    - "service: unknown key; write services"

- about: an old version
  file: |
    version: '2.4'
    services: {web: {image: shop}}
  problems:
    - "version: \"2.4\" is not a version of Swarm's files; remove the line"

- about: an include
  file: |
    include: [other.yml]
    services: {web: {image: shop}}
  problems:
    - "include: a file for Swarm cannot include other files; write compose: instead of file: in the lab's file"

- about: no service
  file: |
    services: {}
  problems:
    - "services: has no service; write at least one"

- about: no services at all
  file: |
    networks: {front: }
  problems:
    - "services: has no service; write at least one"

- about: services as a list
  file: |
    services: [web]
  problems:
    - "services: must be a mapping, not a list"

- about: a service without an image
  file: |
    services: {web: }
  problems:
    - "services.web: has no image; write image: with its name"

- about: a service that only has a build
  file: |
    services: {web: {build: .}}
  problems:
    - "services.web.build: the phones need a registry from which they pull the image; write `cloudlet:registry: {phone: phone-1}` into the lab's file, or push the image yourself and write image: with its name here"

- about: a service name with a dot
  file: |
    services: {web.1: {image: shop}}
  problems:
    - "services.web.1: Swarm refuses this name; write letters, digits, and - or _ between them"

- about: a service name that is too long
  file: |
    services: {wwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwww: {image: shop}}
  problems:
    - "services.wwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwww: the name shop_wwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwwww is longer than 63 characters; write a shorter one"

- about: a tab as indentation, further down
  file: "services:\n  web:\n    image: shop\n    \tuser: shop\n"
  problems:
    - "line 4: a tab as indentation; write spaces"

- about: no-break spaces as indentation
  file: "services:\n  web:\n\u00a0\u00a0\u00a0\u00a0image: shop\n"
  problems:
    - "line 3: a no-break space, copied from a web page; write plain spaces"

- about: a no-break space after a colon
  file: "services:\n  web:\n    image:\u00a0shop\n"
  problems:
    - "services.web: a no-break space, copied from a web page; write plain spaces"
    - "services.web: has no image; write image: with its name"

- about: a code fence around the file
  file: |
    ```yaml
    services: {web: {image: shop}}
    ```
  problems:
    - "line 1: ``` belongs to a web page, not to the file; remove the line"

- about: a template without quotes
  file: |
    services:
      web:
        image: shop
        hostname: {{.Node.Hostname}}
  problems:
    - "line 4, column 15: not valid YAML: a value that begins with { must be in quotes, as in \"{{.Node.ID}}\""
