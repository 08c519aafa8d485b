"""A deterministic simulation of a lab with one stack.

It runs the phones' real failover program, and the real steps of the commands that touch data. Only
the world is imitated:

    loop       time, and the order of all steps
    disk       a phone's store, volumes and files, which lose what is not synced
    phone      power, Docker, the fence, and the network between the phones
    swarm      Raft's record, the nodes, and the service's one task
    computer   SSH and the phones' scripts, as the commands see them; with ``docker_api``
    owner      the commands, and Pulumi's part in them
    versions   the owner's compose file and lock file; with ``updates``

``life`` draws faults and commands from a seed, ``rules`` checks each step, and ``search`` runs many
lives and shortens one that fails. `python -m tests.simulation --help` says how to run it by hand.
"""
