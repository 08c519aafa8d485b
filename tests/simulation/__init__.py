"""A deterministic simulation of a lab with one protected stack.

It runs the phones' real failover program, and the real steps of `up`, `down`, `failover` and
`move`. Only the world is imitated:

    loop       time, and the order of all steps
    disk       a phone's store, volumes and files, which lose what is not synced
    phone      power, Docker, the fence, and the network between the phones
    swarm      Raft's record, the nodes, and the service's one task
    computer   SSH, the phones' scripts, and Docker's API, as the commands see them
    owner      the commands, and Pulumi's part in them

``life`` draws faults and commands from a seed, ``rules`` checks each step, and ``search`` runs many
lives and shortens one that fails. `python -m tests.simulation --help` says how to run it by hand.
"""
