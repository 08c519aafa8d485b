- about: an unknown mode
  file: |
    services:
      web:
        image: shop
        deploy: {mode: everywhere}
  problems:
    - "services.web.deploy.mode: \"everywhere\" is unknown; write replicated, global, replicated-job or global-job"

- about: replicas of a global service
  file: |
    services:
      web:
        image: shop
        deploy: {mode: global, replicas: 2}
  problems:
    - "services.web.deploy.replicas: a global service runs once on every node; remove this key, or write mode: replicated"

- about: replicas below none
  file: |
    services:
      web:
        image: shop
        deploy: {replicas: -1}
  problems:
    - "services.web.deploy.replicas: -1 is out of range; write a number from 0 to 2147483647"

- about: half a replica
  file: |
    services:
      web:
        image: shop
        deploy: {replicas: 1.5}
  problems:
    - "services.web.deploy.replicas: 1.5 is not a whole number; write one, such as 1"

- about: an unknown order
  file: |
    services:
      web:
        image: shop
        deploy: {update_config: {order: both-first}}
  problems:
    - "services.web.deploy.update_config.order: \"both-first\" is unknown; write stop-first or start-first"

- about: a rollback of a rollback
  file: |
    services:
      web:
        image: shop
        deploy: {rollback_config: {failure_action: rollback}}
  problems:
    - "services.web.deploy.rollback_config.failure_action: \"rollback\" is unknown; write pause or continue"

- about: a ratio above one
  file: |
    services:
      web:
        image: shop
        deploy: {update_config: {max_failure_ratio: 30}}
  problems:
    - "services.web.deploy.update_config.max_failure_ratio: 30 is not a fraction; write a number from 0 to 1"

- about: an unknown condition
  file: |
    services:
      web:
        image: shop
        deploy: {restart_policy: {condition: always}}
  problems:
    - "services.web.deploy.restart_policy.condition: \"always\" is unknown; write any, on-failure or none"

- about: memory without a number
  file: |
    services:
      web:
        image: shop
        deploy: {resources: {limits: {memory: lots}}}
  problems:
    - "services.web.deploy.resources.limits.memory: \"lots\" is not a size; write a number with a unit, such as 64M or 1G"

- about: memory below what Swarm takes
  file: |
    services:
      web:
        image: shop
        deploy: {resources: {limits: {memory: 1M}}}
  problems:
    - "services.web.deploy.resources.limits.memory: \"1M\" is too small for Swarm; write at least 6M"

- about: a limit that Swarm takes and the phone's Docker refuses
  file: |
    services:
      web:
        image: shop
        deploy: {resources: {limits: {memory: 5M}, reservations: {memory: 4M}}}
  problems:
    - "services.web.deploy.resources.limits.memory: \"5M\" is too small for Swarm; write at least 6M"

- about: memory without a unit
  file: |
    services:
      web:
        image: shop
        deploy: {resources: {limits: {memory: 512}}}
  problems:
    - "services.web.deploy.resources.limits.memory: 512 is too small for Swarm; write at least 6M (a number without a unit means bytes)"

- about: CPUs that are too precise
  file: |
    services:
      web:
        image: shop
        deploy: {resources: {limits: {cpus: '0.12345678901'}}}
  problems:
    - "services.web.deploy.resources.limits.cpus: \"0.12345678901\" is too precise for Docker; write at most nine decimals, such as \"0.5\""

- about: CPUs that are no number
  file: |
    services:
      web:
        image: shop
        deploy: {resources: {limits: {cpus: half}}}
  problems:
    - "services.web.deploy.resources.limits.cpus: \"half\" is not a number of CPUs; write a decimal number, such as \"0.5\""

- about: fewer CPUs than Swarm takes
  file: |
    services:
      web:
        image: shop
        deploy: {resources: {limits: {cpus: '0.0001'}}}
  problems:
    - "services.web.deploy.resources.limits.cpus: \"0.0001\" is too small for Swarm; write at least \"0.001\""

- about: a constraint without an operator
  file: |
    services:
      web:
        image: shop
        deploy: {placement: {constraints: [node.role = manager]}}
  problems:
    - "services.web.deploy.placement.constraints[0]: \"node.role = manager\" is not a constraint; write node.role == manager or the like"

- about: a preference that is text
  file: |
    services:
      web:
        image: shop
        deploy: {placement: {preferences: [spread]}}
  problems:
    - "services.web.deploy.placement.preferences[0]: must be a mapping, not \"spread\""

- about: an unknown deploy key
  file: |
    services:
      web:
        image: shop
        deploy: {replica: 2}
  problems:
    - "services.web.deploy.replica: unknown key; write replicas"

- about: steps for a job
  file: |
    services:
      web:
        image: shop
        deploy: {mode: replicated-job, update_config: {parallelism: 1}}
  problems:
    - "services.web.deploy.update_config: Swarm does not update jobs step by step; remove this key"

- about: replicas of a global job
  file: |
    services:
      web:
        image: shop
        deploy: {mode: global-job, replicas: 2}
  problems:
    - "services.web.deploy.replicas: a global service runs once on every node; remove this key, or write mode: replicated-job"
