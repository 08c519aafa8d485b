"""Pulumi runs memberships at the same time unless one depends on another."""

from components import swarm
from components.members.membership import Membership
from components.phone import Phone
from tests.support.phone_samples import SETTINGS, phone_args
from tests.support.recorder import run

ROLES = {"m1": "manager", "w1": "worker", "m2": "manager", "w2": "worker"}


def test_all_managers_join_together_and_then_all_workers(monkeypatch):
    names, waits_for = {}, {}

    def record(name, args, opts):
        waits_for[name] = {names[it] for it in opts.depends_on if it in names}
        made = Membership(name, args, opts)
        names[made] = name
        return made

    def program():
        members = {
            name: swarm.Member(
                phone=Phone(name, phone_args(name, address=f"10.0.0.{number}")), role=role
            )
            for number, (name, role) in enumerate(ROLES.items(), 1)
        }
        swarm.Swarm("swarm", swarm.SwarmArgs(members=members, settings=SETTINGS))

    monkeypatch.setattr(swarm, "Membership", record)
    run(program)
    managers = {"swarm-m1", "swarm-m2"}
    assert waits_for == {
        "swarm-m1": set(),
        "swarm-m2": set(),
        "swarm-w1": managers,
        "swarm-w2": managers,
    }
