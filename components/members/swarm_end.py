"""Dissolves the swarm on all phones in parallel, when the whole lab is destroyed.

Pulumi then skips the services and memberships, which it would delete one by one.
"""

from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import Any, NotRequired, cast

import pulumi
from pulumi.dynamic import CheckResult, CreateResult, DiffResult, Resource
from pulumi.output import UNKNOWN

from components.dynamic import Provider, echo_once, lab_lock, reporting_phone_errors
from components.dynamic.props import PREVIEW, HostProps, SwarmProps
from components.dynamic.revisions import LINEAGE, newest
from components.project import run_limit
from components.project.hints import hint
from components.project.program_terms import setting_name
from components.pulumi_compat import recorded_inputs
from components.remote import host_cache
from components.remote.parallel import map_all
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import Access, hosts_of, leader_of, manager_of
from components.services.stopping import stop_all
from components.storage.downgrades import image_records
from components.storage.updates import interrupted, journal
from components.storage.updates.swarm_lab import Site

from . import joining, leaving


class _Inputs(SwarmProps):
    phones: list[HostProps]  # all members
    taken_over: NotRequired[list[str]]
    lineage: NotRequired[str]


class SwarmEndProvider(Provider):
    """Dissolves the swarm on delete. Changed inputs go into Pulumi's state, but show no diff."""

    irreplaceable = "stands for the swarm, with all its services"

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Adds the random id of this Pulumi state to the inputs. A destroy fails if the managers
        have recorded that the lab was last changed from a state with another id."""
        if run_limit.current().declared:
            # Such a run excludes the memberships, which fill this cache otherwise.
            for phone in news["phones"]:
                host_cache.remember(phone)
        inputs = {key: value for key, value in news.items() if key != PREVIEW}
        lineage = UNKNOWN if news.get(PREVIEW) else lab_lock.lineage() or _olds.get(LINEAGE, "")
        return CheckResult({**inputs, LINEAGE: lineage}, [])

    def diff_without(self, inputs: Collection[str]) -> DiffResult:
        if "phones" in inputs:
            raise PhoneError(
                "the swarm depends on each phone, so `pulumi destroy --target` of a phone would "
                "remove all stacks and the swarm. To remove one phone, take it out of "
                f"{setting_name('cloudlet:phones')} and run `{hint('up')}`. To remove the lab, "
                f"run `{hint('down')}`"
            )
        return super().diff_without(inputs)

    def create(self, props: _Inputs) -> CreateResult:
        return CreateResult("end", dict(props))

    def delete(self, _id: str, _props: _Inputs) -> None:
        props = cast(_Inputs, {**_props, **recorded_inputs()})
        hosts = [Host.from_inputs(phone) for phone in props["phones"]]
        # A former member may be in a different lab by now.
        members = {host.name for host in hosts}
        last = newest(lab_lock.acquire([host for host in hosts_of(props) if host.name in members]))
        if last and props.get(LINEAGE) not in (None, "", last.lineage):
            lab_lock.refuse_old_state(last)
        leader = _stop_tasks(props, hosts)

        def leave(host: Host) -> None:
            leaving.leave_if(host, lambda state: joining.is_in_swarm(state, props))

        # A manager that leaves when there is no leader any more needs up to 20 s.
        map_all(leave, (host for host in hosts if host.name != leader))
        map_all(leave, (host for host in hosts if host.name == leader))


class SwarmEnd(Resource, module="cloudlet", name="SwarmEnd"):
    """A resource that does nothing until it is deleted, and then dissolves the swarm.

    It also stores ``taken_over``, the stacks that already ran when cloudlet adopted the swarm. A
    preview hides the outputs of a resource that will be updated, and this one never is.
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
        inputs = {
            "phones": list(phones),
            "taken_over": taken_over,
            PREVIEW: pulumi.runtime.is_dry_run(),
            **access.to_inputs(),
        }
        super().__init__(SwarmEndProvider(), name, inputs, opts)

    def has_taken_over(self, stack: str) -> pulumi.Output[bool]:
        """Returns whether the stack already ran when cloudlet adopted the swarm. The result is
        false in a preview before the lab's first `up`."""

        async def decide() -> bool:
            if not await self.taken_over.is_known() and not pulumi.runtime.is_dry_run():
                # The swarm's resource has failed, and --continue-on-error continued the run. A
                # wrong guess here would make Pulumi delete the stack's services.
                raise pulumi.RunError("the swarm is not ready, so no stack is changed")
            return stack in (await self.taken_over.future() or ())

        return pulumi.Output.from_input(decide())


def _stop_tasks(props: _Inputs, hosts: Sequence[Host]) -> str:
    """Stops all tasks gracefully, because leaving the swarm would kill them. Returns the leader's
    name, or an empty string if there is no leader or a manager cannot be reached."""
    with reporting_phone_errors(), manager_of(props) as manager:
        by_name = {host.name: host for host in hosts}
        # Nothing but the swarm knows that a rollback has restored only some volumes of its stack.
        site = Site(hosts=by_name, manager=partial(manager_of, props), echo=echo_once)
        for stack in journal.read_all(manager):
            interrupted.abandon(site, stack)
        image_records.record_or_warn(manager, by_name, echo_once)
        stop_all(manager, hosts)
        return leader_of(manager)[1]
    return ""
