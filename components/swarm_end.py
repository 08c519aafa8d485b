"""Ends the swarm on all phones at once, when the whole lab is destroyed.

Pulumi then skips the services and memberships, which would go one after the other.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, Resource

from .dynamic import Provider, echo_once
from .members import joining, leaving
from .pulumi_compat import recorded_inputs
from .remote.ssh import Host, PhoneError
from .remote.swarm_api import Access, leader_of, manager_of
from .services.stopping import stop_all

PARALLEL = 32


class SwarmEndProvider(Provider):
    """Inputs ``phones`` (the properties of every member's host), ``managers`` and ``swarm_id``.

    A change of them is in no plan, because it changes nothing in the lab. Pulumi records new inputs
    all the same.
    """

    def create(self, props: dict[str, Any]) -> CreateResult:
        return CreateResult("end", dict(props))

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        props = {**_props, **recorded_inputs()}
        hosts = [Host.from_inputs(phone) for phone in props["phones"]]
        leader = _stop_tasks(props, hosts)

        def leave(host: Host) -> None:
            leaving.leave_if(host, lambda state: joining.is_ours(state, props))

        # A manager that leaves when there is no leader any more needs up to 20 s.
        with ThreadPoolExecutor(PARALLEL) as pool:
            list(pool.map(leave, (host for host in hosts if host.name != leader)))
            list(pool.map(leave, (host for host in hosts if host.name == leader)))


class SwarmEnd(Resource, module="cloudlet", name="SwarmEnd"):
    """Changes nothing until it is deleted."""

    def __init__(
        self,
        name: str,
        *,
        phones: Sequence[pulumi.Input[Mapping[str, Any]]],
        access: Access,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        super().__init__(
            SwarmEndProvider(), name, {"phones": list(phones), **access.to_inputs()}, opts
        )


def _stop_tasks(props: Mapping[str, Any], hosts: Sequence[Host]) -> str:
    """Stops all tasks in order, because a phone that leaves would kill them. Returns the name of
    the swarm's leader, or nothing."""
    try:
        with manager_of(props) as manager:
            stop_all(manager, hosts)
            return leader_of(manager)[1]
    except PhoneError as error:
        echo_once(str(error))
        return ""
