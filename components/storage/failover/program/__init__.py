"""The failover program, which runs on the phones (components/storage/failover/README.md).

A stack's primary phone sends snapshots of its volumes to a standby phone, and serves only while it
holds a lease (an expiring permission) from it. A Swarm config, the *record*, names both phones.

``protocol`` has the rules, as a state machine without I/O. ``agent`` feeds it observations, and
executes its actions through the ``interfaces``. The package ``linux`` implements these on a phone,
and ``tests/simulation`` simulates them.

`up` copies this package to the phones, so it uses only the standard library and relative imports.
"""
