# go-coffee: a coffee shop of six services, a database and a message broker.
# These are the original programs. docs/guides/coffee-shop.md lists their faults; stacks/shop has none of them.
#
# POSTGRES_PASSWORD and RABBITMQ_PASSWORD (letters and digits, as they become part of addresses)
# belong under cloudlet:secrets. ENTRY_ADDRESS, where a browser reaches the published ports, comes
# from the lab. With `docker stack deploy`, export all three.
#
# The defaults of POSTGRES_TAG and RABBITMQ_TAG are the original's versions, which get no more
# security fixes. PostgreSQL cannot read the data of another major version.
#
# A label cloudlet.page.PORT gives the page at that port the title under which `make up` lists it.
#
# One phone must carry the label storage=true: the database's volume stays there. Or the shop uses
# a database that survives its phone, with POSTGRES_HOST and stacks/database/stack.yml: see
# docs/guides/postgresql.md.

x-database: &database
  IN_DOCKER: "true"
  PG_URL: postgres://${POSTGRES_USER:-postgres}:${POSTGRES_PASSWORD:?}@${POSTGRES_HOST:-postgres}:5432/postgres
  PG_DSN_URL: host=${POSTGRES_HOST:-postgres} user=${POSTGRES_USER:-postgres} password=${POSTGRES_PASSWORD:?} dbname=postgres sslmode=disable
  RABBITMQ_URL: amqp://${RABBITMQ_USER:-coffee}:${RABBITMQ_PASSWORD:?}@rabbitmq:5672/

# What an ordinary coffee service may use of a phone's 2 GB.
x-small: &small
  limits: {memory: 128M}

# The proxy and the counter call other services without a deadline. If such a service's phone dies,
# Linux retries for 15 minutes, and all orders hang. With this setting, it gives up after half a
# minute. A lower number would end the counter's connection to the broker sooner, and for good.
x-give-up: &give-up
  net.ipv4.tcp_retries2: "6"

services:
  postgres:
    # Where POSTGRES_HOST names another service, cloudlet leaves this one out.
    x-cloudlet-replaced-by: ${POSTGRES_HOST:-}
    image: docker.io/library/postgres:${POSTGRES_TAG:-14-alpine}
    # If the phone was off the wifi for some time, Swarm starts a new task before the old one has ended. Two
    # servers would destroy the data, so the new one waits for a lock on its folder.
    entrypoint: [sh, -c, 'exec 9<"$$0" && flock 9 && exec docker-entrypoint.sh "$$@"', /var/lib/postgresql/data]
    # A phone that loses the wifi leaves its connections open, and PostgreSQL accepts a hundred only. So it
    # closes those that nobody answers on for half a minute.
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
      # Over TCP: while the database is first set up, a server answers on the Unix socket that is
      # about to stop again.
      test: pg_isready --quiet --host=127.0.0.1 --username=${POSTGRES_USER:-postgres}
      interval: 5s
      # Until it is healthy, the database has no name in the network. Docker before 25 waits 5 s here, too.
      start_interval: 1s
      timeout: 5s
      retries: 6
      # Setting up the first time takes a slow phone a minute and more.
      start_period: 180s
    stop_grace_period: 30s
    deploy:
      labels:
        # `make backup` copies the volume with this command, so that the database goes on working.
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
    # RabbitMQ names its data after the host.
    hostname: rabbitmq
    environment:
      RABBITMQ_DEFAULT_USER: ${RABBITMQ_USER:-coffee}
      RABBITMQ_DEFAULT_PASS: ${RABBITMQ_PASSWORD:?}
    ports:
      - "${CLOUDLET_HTTP_BIND:-127.0.0.1}:15672:15672" # the management page; closed on real phones
    healthcheck:
      # The broker listens once it has started in full. rabbitmq-diagnostics would start an Erlang
      # machine of its own for each probe, which keeps a phone's processor busy for seconds; this
      # starts one shell, and so can come often.
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/5672"]
      interval: 5s
      timeout: 5s
      retries: 6
      # Erlang has no compiler for 32-bit ARM: a phone may need minutes.
      start_period: 300s
    stop_grace_period: 30s
    deploy:
      labels:
        cloudlet.page.15672: RabbitMQ
        # Two brokers would know nothing of each other's messages.
        cloudlet.one-task: "true"
        # The broker may move, and starts without its queues. Remove this if you give it a volume.
        cloudlet.leaves-volume: "yes"
      resources:
        limits: {memory: 512M}
        reservations: {memory: 192M}

  product:
    # The images have no other tag.
    image: docker.io/juangonzalout/go-coffeeshop-product:latest
    environment:
      APP_NAME: product-service
    deploy:
      # With two, the shop stays open while the phone of one of them is dead.
      replicas: ${PRODUCT_REPLICAS:-1}
      resources: *small

  counter:
    image: docker.io/juangonzalout/go-coffeeshop-counter:latest
    environment:
      <<: *database
      APP_NAME: counter-service
      PRODUCT_CLIENT_URL: product:5001
    sysctls: *give-up
    depends_on: [postgres, rabbitmq, product]
    # The original programs never connect to the broker a second time.
    x-cloudlet-restart-with: [rabbitmq]
    deploy:
      replicas: ${COUNTER_REPLICAS:-1}
      resources: *small

  barista:
    image: docker.io/juangonzalout/go-coffeeshop-barista:latest
    environment:
      <<: *database
      APP_NAME: barista-service
    depends_on: [postgres, rabbitmq]
    x-cloudlet-restart-with: [rabbitmq]
    deploy:
      # The original counter sends drinks to the kitchen, so only KITCHEN_REPLICAS adds capacity.
      replicas: ${BARISTA_REPLICAS:-1}
      resources: *small

  kitchen:
    image: docker.io/juangonzalout/go-coffeeshop-kitchen:latest
    environment:
      <<: *database
      APP_NAME: kitchen-service
    depends_on: [postgres, rabbitmq]
    x-cloudlet-restart-with: [rabbitmq]
    deploy:
      replicas: ${KITCHEN_REPLICAS:-1}
      resources: *small

  proxy:
    image: docker.io/juangonzalout/go-coffeeshop-proxy:latest
    environment:
      APP_NAME: proxy-service
      GRPC_PRODUCT_HOST: product
      GRPC_PRODUCT_PORT: "5001"
      GRPC_COUNTER_HOST: counter
      GRPC_COUNTER_PORT: "5002"
    sysctls: *give-up
    ports:
      - "5000:5000"
    depends_on: [product, counter]
    deploy:
      labels: {cloudlet.page.5000: The shop's API}
      resources: *small

  web:
    image: docker.io/juangonzalout/go-coffeeshop-web:latest
    environment:
      # The browser calls the proxy itself, so this is an address as the browser sees it.
      REVERSE_PROXY_URL: http://${ENTRY_ADDRESS:?}:5000
      WEB_PORT: "8888"
    ports:
      - "8888:8888"
    depends_on: [proxy]
    deploy:
      labels: {cloudlet.page.8888: The shop}
      resources: *small

volumes:
  postgres:
