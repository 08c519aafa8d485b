# Portainer: an agent on every phone, one server to look at them all.
#
# With cloudlet: PORTAINER_ADMIN_PASSWORD (12 characters or more) and PORTAINER_AGENT_SECRET
# belong under cloudlet:secrets.
# Whoever logs in is root on all phones, so cloudlet keeps port 9000 closed on real ones. Write
#   portainer: https://portainer_portainer:9443
# under cloudlet:names. The stack's variable CLOUDLET_HTTP_BIND: 0.0.0.0 opens port 9000.
#
# With `docker stack deploy`, which always opens it: export PORTAINER_AGENT_SECRET, and first make
# the secret:
#   printf %s "$PORTAINER_ADMIN_PASSWORD" | docker secret create portainer_admin -

services:
  agent:
    # An LTS release, which Portainer plans to maintain until May 2027.
    image: docker.io/portainer/agent:${PORTAINER_TAG:-2.45.6}
    environment:
      AGENT_CLUSTER_ADDR: tasks.agent
      # Without a secret an agent obeys whichever server speaks to it first, and stops after
      # three days if none does.
      AGENT_SECRET: ${PORTAINER_AGENT_SECRET:?}
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock
      - /var/lib/docker/volumes:/var/lib/docker/volumes
    networks: [agents]
    deploy:
      mode: global
      # The server asks an agent only once, at its first start, and an agent listens after three
      # seconds. So cloudlet watches the agents this long before it starts the server. A health
      # check cannot replace this: the agent ends if tasks.agent has no healthy task.
      update_config: {monitor: 10s}
      placement:
        constraints: [node.platform.os == linux]
      resources:
        limits: {memory: 128M}

  portainer:
    image: docker.io/portainer/portainer-ce:${PORTAINER_TAG:-2.45.6}
    # The password's file counts at the first start only, when it spares the setup by hand.
    command:
      - --host=tcp://tasks.agent:9001
      - --tlsskipverify
      - --admin-password-file=/run/secrets/portainer_admin
    environment:
      AGENT_SECRET: ${PORTAINER_AGENT_SECRET:?}
    depends_on: [agent]
    ports:
      - "${CLOUDLET_HTTP_BIND:-127.0.0.1}:9000:9000" # the page without HTTPS
    volumes:
      - data:/data
    networks: [agents]
    secrets: [portainer_admin]
    deploy:
      labels: {cloudlet.page.9000: Portainer}
      placement:
        constraints: [node.role == manager]
      resources:
        limits: {memory: 256M}

networks:
  agents:
    driver: overlay

volumes:
  data:

secrets:
  portainer_admin:
    # `docker stack deploy` knows no secret made from a variable, so to it this one exists
    # already; cloudlet makes it from the variable.
    external: true
    x-cloudlet-environment: PORTAINER_ADMIN_PASSWORD
