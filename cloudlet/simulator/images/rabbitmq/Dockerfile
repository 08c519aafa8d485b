# RabbitMQ with its management page for the lab, where the public image cannot be pulled: Debian's
# package behind the settings, paths and commands of the public one.
ARG BASE=debian:trixie-slim
FROM ${BASE}

# Python serves only rabbitmqadmin, sources and manuals serve nobody here.
RUN export DEBIAN_FRONTEND=noninteractive \
    && printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d \
    && apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends rabbitmq-server > /dev/null \
    && rm -rf /usr/share/doc /usr/share/man /usr/share/locale /var/lib/apt/lists/* /var/cache/apt \
        /usr/lib/python3* /usr/lib/*/libpython* /usr/lib/erlang/lib/*/src \
        /usr/lib/erlang/lib/*/examples /usr/sbin/policy-rc.d /var/log/rabbitmq/* \
    && rm -rf /var/lib/rabbitmq && mkdir -p /var/lib/rabbitmq \
    && chown rabbitmq:rabbitmq /var/lib/rabbitmq

COPY rabbitmq.conf enabled_plugins /etc/rabbitmq/
COPY entrypoint.sh /entrypoint.sh

# The node's name has no host name in it: a task that Swarm starts again finds its volume's queues.
# Two schedulers and no busy waiting: an idle broker takes no CPU from its phone.
ENV PATH=/usr/lib/rabbitmq/bin:$PATH HOME=/var/lib/rabbitmq LANG=C.UTF-8 \
    RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_LOGS=- \
    RABBITMQ_PID_FILE=/var/lib/rabbitmq/rabbit.pid \
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+S 2:2 +sbwt none +sbwtdcpu none +sbwtdio none +A 2" \
    RABBITMQ_CTL_ERL_ARGS="+S 1:1 +sbwt none +A 1"
LABEL cloudlet.lab.stand-in="RabbitMQ of Debian for docker.io/library/rabbitmq:3.11-management-alpine"
VOLUME /var/lib/rabbitmq
EXPOSE 5672 15672
ENTRYPOINT ["/entrypoint.sh"]
CMD ["rabbitmq-server"]
