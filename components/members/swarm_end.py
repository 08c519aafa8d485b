"""Ends the swarm on all phones at once, when the whole lab is destroyed.

Pulumi then skips the services and memberships, which would go one after the other.
"""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NotRequired, cast

import pulumi
from pulumi.dynamic import CheckResult, CreateResult, Resource

from components.dynamic import Provider, echo_once, lab_lock
from components.dynamic.props import HostProps, SwarmProps
from components.dynamic.revisions import LINEAGE, newest
from components.pulumi_compat import recorded_inputs
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import Access, hosts_of, leader_of, manager_of
from components.services.stopping import stop_all
from components.volumes import image_records

from . import joining, leaving

PARALLEL = 32


class _Inputs(SwarmProps):
    phones: list[HostProps]  # all members
    taken_over: NotRequired[list[str]]
    lineage: NotRequired[str]


class SwarmEndProvider(Provider):
    """A change of the inputs is in no plan, because it changes nothing in the lab. Pulumi records
    new inputs all the same."""

    def check(self, _olds: dict[str, Any], news: _Inputs) -> CheckResult:
        """Adds the state's lineage, because a destroy does not ask the roll call."""
        return CheckResult({**news, LINEAGE: lab_lock.lineage() or _olds.get(LINEAGE, "")}, [])

    def create(self, props: _Inputs) -> CreateResult:
        return CreateResult("end", dict(props))

    def delete(self, _id: str, _props: _Inputs) -> None:
        props = cast(_Inputs, {**_props, **recorded_inputs()})
        last = newest(lab_lock.acquire(hosts_of(props)))
        if last and props.get(LINEAGE) not in (None, "", last.lineage):
            lab_lock.refuse_old_state(last)
        hosts = [Host.from_inputs(phone) for phone in props["phones"]]
        leader = _stop_tasks(props, hosts)

        def leave(host: Host) -> None:
            leaving.leave_if(host, lambda state: joining.is_in_swarm(state, props))

        # A manager that leaves when there is no leader any more needs up to 20 s.
        with ThreadPoolExecutor(PARALLEL) as pool:
            list(pool.map(leave, (host for host in hosts if host.name != leader)))
            list(pool.map(leave, (host for host in hosts if host.name == leader)))


class SwarmEnd(Resource, module="cloudlet", name="SwarmEnd"):
    """Changes nothing until it is deleted.

    It also keeps ``taken_over``, the stacks that ran before the state knew them. It is never
    updated, so every preview knows this output.
    """

    taken_over: pulumi.Output[list[str] | None]

    def __init__(
        self,
        name: str,
        *,
        phones: Sequence[pulumi.Input[Mapping[str, Any]]],
        access: Access,
        taken_over: pulumi.Input[list[str] | None] = None,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {"phones": list(phones), "taken_over": taken_over, **access.to_inputs()}
        super().__init__(SwarmEndProvider(), name, inputs, opts)

    def has_taken_over(self, stack: str) -> pulumi.Output[bool]:
        """Whether the stack was taken over. A preview knows it, too: false without a state."""

        async def decide() -> bool:
            if not await self.taken_over.is_known() and not pulumi.runtime.is_dry_run():
                # The swarm's resource has failed, and --continue-on-error let the run go on. If
                # this guessed wrongly, Pulumi would delete the stack's services.
                raise pulumi.RunError("the swarm is not ready, so no stack is changed")
            return stack in (await self.taken_over.future() or ())

        return pulumi.Output.from_input(decide())


def _stop_tasks(props: _Inputs, hosts: Sequence[Host]) -> str:
    """Stops all tasks in order, because a phone that leaves would kill them. Returns the name of
    the swarm's leader, or nothing."""
    try:
        with manager_of(props) as manager:
            image_records.record_or_warn(manager, {it.name: it for it in hosts}, echo_once)
            stop_all(manager, hosts)
            return leader_of(manager)[1]
    except PhoneError as error:
        echo_once(str(error))
        return ""
