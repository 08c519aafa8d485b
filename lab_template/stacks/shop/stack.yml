# cloudlet's shop: the services of go-coffee, built from the source in this folder.
# See docs/guides/coffee-shop.md.
# The lab's file needs a registry, and this stack:
#   cloudlet:registry: {phone: phone-1}
#   cloudlet:stacks: {go_coffee: {file: stacks/shop/stack.yml}}
#
# Variables, secrets and the label storage=true are those of stacks/go_coffee.yml.

x-program: &program
  # Paths start at the folder of a stack's first file, which may be stacks/database.
  build: ../shop
  healthcheck:
    test: [CMD, /coffee, healthcheck]
    interval: 30s
    start_interval: 1s
    timeout: 5s
    retries: 3
    start_period: 120s

x-database: &database
  PG_URL: postgres://${POSTGRES_USER:-postgres}:${POSTGRES_PASSWORD:?}@${POSTGRES_HOST:-postgres}:5432/postgres
  RABBITMQ_URL: amqp://${RABBITMQ_USER:-coffee}:${RABBITMQ_PASSWORD:?}@rabbitmq:5672/

# Each GOMEMLIMIT leaves room below this limit.
x-small: &small
  limits: {memory: 128M}

services:
  # Keep postgres and rabbitmq equal to those of stacks/go_coffee.yml, which explains their settings.
  # Then a switch between the shops restarts neither, and orders and messages stay.
  postgres:
    x-cloudlet-replaced-by: ${POSTGRES_HOST:-}
    image: docker.io/library/postgres:${POSTGRES_TAG:-14-alpine}
    entrypoint: [sh, -c, 'exec 9<"$$0" && flock 9 && exec docker-entrypoint.sh "$$@"', /var/lib/postgresql/data]
    command:
      - postgres
      - -ctcp_keepalives_idle=10
      - -ctcp_keepalives_interval=5
      - -ctcp_keepalives_count=4
      - -ctcp_user_timeout=30s
    environment:
      POSTGRES_DB: postgres
      POSTGRES_USER: ${POSTGRES_USER:-postgres}
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?}
    volumes:
      - postgres:/var/lib/postgresql/data
    healthcheck:
      test: pg_isready --quiet --host=127.0.0.1 --username=${POSTGRES_USER:-postgres}
      interval: 5s
      start_interval: 1s
      timeout: 5s
      retries: 6
      start_period: 180s
    stop_grace_period: 30s
    deploy:
      labels:
        cloudlet.backup.postgres: >-
          pg_basebackup --username=${POSTGRES_USER:-postgres} --pgdata=- --format=tar
          --wal-method=fetch --checkpoint=fast
      placement:
        constraints: [node.labels.storage == true]
      resources:
        limits: {memory: 384M}
        reservations: {memory: 128M}

  rabbitmq:
    image: docker.io/library/rabbitmq:${RABBITMQ_TAG:-3.11-management-alpine}
    hostname: rabbitmq
    environment:
      RABBITMQ_DEFAULT_USER: ${RABBITMQ_USER:-coffee}
      RABBITMQ_DEFAULT_PASS: ${RABBITMQ_PASSWORD:?}
    ports:
      - "${CLOUDLET_HTTP_BIND:-127.0.0.1}:15672:15672" # the management page; closed on real phones
    healthcheck:
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/5672"]
      interval: 5s
      timeout: 5s
      retries: 6
      start_period: 300s
    stop_grace_period: 30s
    deploy:
      labels:
        cloudlet.page.15672: RabbitMQ
        cloudlet.one-task: "true"
        # The broker may move, and starts without its queues. Remove this if you give it a volume.
        cloudlet.leaves-volume: "yes"
      resources:
        limits: {memory: 512M}
        reservations: {memory: 192M}

  product:
    <<: *program
    command: [product]
    environment: {GOMEMLIMIT: 32MiB}
    deploy:
      replicas: ${PRODUCT_REPLICAS:-1}
      resources: *small

  counter:
    <<: *program
    command: [counter]
    environment: {<<: *database, GOMEMLIMIT: 96MiB}
    # After a switch, the counter sends all waiting items again. The original barista and kitchen
    # would drop some of them, so they must be gone first.
    depends_on: [postgres, rabbitmq, product, barista, kitchen]
    deploy:
      replicas: ${COUNTER_REPLICAS:-1}
      resources: *small

  barista:
    <<: *program
    command: [barista]
    environment: {<<: *database, GOMEMLIMIT: 32MiB}
    depends_on: [postgres, rabbitmq]
    deploy:
      # One barista makes about one drink a second.
      replicas: ${BARISTA_REPLICAS:-1}
      resources: *small

  kitchen:
    <<: *program
    command: [kitchen]
    environment: {<<: *database, GOMEMLIMIT: 32MiB}
    depends_on: [postgres, rabbitmq]
    deploy:
      replicas: ${KITCHEN_REPLICAS:-1}
      resources: *small

  proxy:
    <<: *program
    command: [proxy]
    environment: {GOMEMLIMIT: 64MiB}
    ports:
      - "5000:5000"
    depends_on: [product, counter]
    deploy:
      labels: {cloudlet.page.5000: The shop's API}
      resources: *small

  web:
    <<: *program
    command: [web]
    environment:
      # The browser calls the proxy itself, so this is an address as the browser sees it.
      REVERSE_PROXY_URL: http://${ENTRY_ADDRESS:?}:5000
      GOMEMLIMIT: 32MiB
    ports:
      - "8888:8888"
    depends_on: [proxy]
    deploy:
      labels: {cloudlet.page.8888: The shop}
      resources: *small

volumes:
  postgres:
