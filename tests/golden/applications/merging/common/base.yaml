services:
  base:
    image: web
    command: [first]
    env_file: base.env
    volumes: ["./cache:/cache"]
