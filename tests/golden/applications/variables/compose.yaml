version: "2.1"
services:
  all:
    image: web
    env_file: .env
    environment: [A=1, A=1, A=2]
  web:
    image: web
    env_file: [web.env, {path: missing.env, required: false}, {path: raw.env, format: raw}]
    environment:
      PASS: ${PASS:-changeme}
      OWN: service
      NAME:
      UNSET:
      URL: ""
      DEBUG: false
      MATCH: ^a$ $(date) $PORT-1 $$HOME
      SUBJECT: "Hi {{.Title}} on {{.Node.Hostname}}"
      JSON: '${PASS:-{"a": 1}} ${NONE:-{"a": 1}}'
      NESTED: ${EMPTY:-${PORT}} ${EMPTY-x} ${PASS:+set} ${COMPOSE_PROJECT_NAME}
    entrypoint: []
    command: 'a #b "c\d\n" e\tf ''g\h'' "" $$(x y) `p q` ${NAME} 2>log && b'
    ports: ["${PORT}:80"]
    volumes: ["${DATA}:/data", "${PWD}/more:/more"]
