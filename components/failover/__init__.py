"""The failover program, which runs on the phones (docs/internals/decisions/16-failover.md).

The home of a stack sends snapshots of its volumes to a standby, and serves only while it has a
lease from that standby. Swarm keeps the record of both.

``protocol`` has the rules, as a state machine without I/O. ``agent`` gives it observations, and
carries out its actions through the ``interfaces``. The package ``linux`` implements these on a
phone, and ``tests/simulation`` imitates them.

`up` copies this package to the phones, so it imports only the standard library, and itself by
relative names.
"""
