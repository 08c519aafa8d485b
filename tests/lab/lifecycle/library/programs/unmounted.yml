services:
  db:
    image: postgres:14-alpine
    command: [sleep, 1d]
    init: true
