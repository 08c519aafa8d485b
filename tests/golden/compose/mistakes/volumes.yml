- about: a volume nobody declared
  file: |
    services:
      web:
        image: shop
        volumes: ['data:/data']
  problems:
    - "services.web.volumes[0]: \"data:/data\": the file has no such volume; write it under the top-level key volumes"

- about: a relative bind
  file: |
    services:
      web:
        image: shop
        volumes: ['./data:/data']
  problems:
    - "services.web.volumes[0]: \"./data:/data\": this path is on your computer, not on the phones; use a named volume or a config, or write compose: instead of file: in the lab's file"

- about: a bind in a home directory
  file: |
    services:
      web:
        image: shop
        volumes: [{type: bind, source: ~/data, target: /data}]
  problems:
    - "services.web.volumes[0].source: \"~/data\": this path is on your computer, not on the phones; use a named volume or a config, or write compose: instead of file: in the lab's file"

- about: a relative target
  file: |
    services:
      web:
        image: shop
        volumes: ['/data:data']
  problems:
    - "services.web.volumes[0]: \"/data:data\": the target must be an absolute path inside the container"

- about: too many colons
  file: |
    services:
      web:
        image: shop
        volumes: ['/a:/b:ro:rw']
  problems:
    - "services.web.volumes[0]: \"/a:/b:ro:rw\" is not a mount; write name:/path, /path/on/the/phone:/path or the long form with type:"

- about: a volume of one letter
  file: |
    services:
      web:
        image: shop
        volumes: ['d:/data']
    volumes: {d: }
  problems:
    - "services.web.volumes[0]: \"d:/data\": docker stack deploy reads a name of one letter as a Windows drive; write a longer name"

- about: two mounts at one place
  file: |
    services:
      web:
        image: shop
        volumes: ['/a:/data', '/b:/data']
  problems:
    - "services.web.volumes[1]: two mounts have the same target; remove one of them"

- about: a mount without a type
  file: |
    services:
      web:
        image: shop
        volumes: [{source: /a, target: /data}]
  problems:
    - "services.web.volumes[0]: has no type; write type: volume, bind or tmpfs, source: and target:"

- about: a mount of an unknown type
  file: |
    services:
      web:
        image: shop
        volumes: [{type: npipe, source: /a, target: /data}]
  problems:
    - "services.web.volumes[0].type: \"npipe\" is unknown; write volume, bind or tmpfs"

- about: options of another type
  file: |
    services:
      web:
        image: shop
        volumes: [{type: tmpfs, source: a, target: /data, bind: {propagation: shared}}]
  problems:
    - "services.web.volumes[0].bind: has no effect on a mount of type tmpfs; remove it"
    - "services.web.volumes[0].source: has no effect on a tmpfs; remove this key"

- about: an unknown propagation
  file: |
    services:
      web:
        image: shop
        volumes: [{type: bind, source: /a, target: /data, bind: {propagation: both}}]
  problems:
    - "services.web.volumes[0].bind.propagation: \"both\" is unknown; write rprivate, private, rshared, shared, rslave or slave"

- about: a tmpfs of no size
  file: |
    services:
      web:
        image: shop
        volumes: [{type: tmpfs, target: /data, tmpfs: {size: large}}]
  problems:
    - "services.web.volumes[0].tmpfs.size: \"large\" is not a size; write a number with a unit, such as 64M or 1G"

- about: an external volume with a driver
  file: |
    services: {web: {image: a}}
    volumes: {data: {external: true, driver: local}}
  problems:
    - "volumes.data.driver: has no effect on an external volume; remove this key, or external"
