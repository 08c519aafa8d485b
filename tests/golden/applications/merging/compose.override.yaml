services:
  web:
    environment: {EMPTIED: "", GONE: !reset null}
    ports: !override ["81:80"]
    volumes: ["./two:/data:ro"]
    command: [second]
  proxy:
    command:
    ports: ["443:443", "8443:443"]
    environment: !override {NEW: 2}
  dropped: !reset
