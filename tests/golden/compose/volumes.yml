services:
  short:
    image: shop
    volumes:
      - data:/data
      - data:/copy:ro,nocopy
      - /var/run/docker.sock:/var/run/docker.sock
      - /srv:/srv:ro,rslave
      - /anonymous
      - outside:/outside
      - named:/named:rw
      - tagged:/tagged:z
  long:
    image: shop
    volumes:
      - type: volume
        source: data
        target: /data
        read_only: true
        volume: {nocopy: true}
      - type: volume
        target: /anonymous
      - type: bind
        source: /srv
        target: /srv
        bind: {propagation: shared, create_host_path: true}
      - type: tmpfs
        target: /run
        tmpfs: {size: 67108864}
      - type: tmpfs
        target: /tmp
        tmpfs: {size: 1048576}
      - type: volume
        source: remote
        target: /remote
        consistency: cached
volumes:
  data:
  named: {name: "${VOLUME}"}
  tagged:
    labels: {shelf: top}
  outside: {external: true}
  remote:
    driver: local
    driver_opts: {type: nfs, o: "addr=192.168.8.9,rw", device: ":/export", retries: 3}
  unused: {driver: local}
