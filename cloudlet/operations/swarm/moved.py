"""Dissolves a swarm whose managers all have new addresses, so that `up` creates a new one."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from cloudlet.operations import recorded
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import removals
from cloudlet.operations.services import foreign, running
from components.members import addresses
from components.phones.survey import Survey
from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.parallel import query_all
from components.remote.ssh import AuthenticationError, Host
from components.services.stopping import stop_all, stop_containers
from components.storage.downgrades import image_records

QUERY_TIMEOUT_SECONDS = 8.0
# A manager without a leader needs 20 s to leave, and a phone's storage is slow.
LEAVE_TIMEOUT_SECONDS = 90.0


@dataclass(frozen=True, kw_only=True)
class MovedSwarm:
    """A swarm whose managers all have new IP addresses. ``managers`` has their old addresses.
    ``leader`` is set if one still leads, as a single manager does. ``foreign`` lists the services
    that cloudlet did not deploy, and so cannot recreate."""

    managers: Mapping[str, str]
    members: Sequence[Host]
    leader: Host | None
    foreign: Sequence[str]

    def question(self) -> str:
        lines = [
            f"In this lab, {addresses.describe(self.managers)}.",
            "This stops all services, ends that swarm, and starts the lab's stacks in a new one. "
            "Volumes stay on the phones, with their data.",
        ]
        if self.leader is None:
            return "\n".join([*lines, "Stacks that somebody made in Portainer do not come back."])
        return "\n".join([*lines, *removals.foreign_stacks(self.foreign)])


def find(lab: DeployedLab) -> MovedSwarm | None:
    """Returns the lab's swarm if all its managers have a new address; otherwise None."""
    phones = addresses.survey_all(lab.hosts.values())
    configured = {name: phone.address for name, phone in lab.configured.phones.items()}
    # A phone that is new in the lab's config file does not accept the key yet, and is no member.
    answers = {
        name: answer for name, answer in phones.items() if type(answer) is not AuthenticationError
    }
    moved = addresses.moved_managers(answers, configured)
    if not moved:
        return None
    leader, names = None, list[str]()
    with suppress(OperationError):
        leader, snapshot = running.ask_manager(
            [lab.hosts[name] for name in moved], QUERY_TIMEOUT_SECONDS
        )
        names = foreign.by_stack(foreign.services(snapshot, recorded.read(lab.stack)))
    members = [
        lab.hosts[name]
        for name, seen in phones.items()
        if isinstance(seen, Survey) and seen.swarm.state not in ("", "inactive")
    ]
    return MovedSwarm(managers=moved, members=members, leader=leader, foreign=names)


def end(lab: DeployedLab, swarm: MovedSwarm, echo: Callable[[str], None]) -> None:
    """Stops all tasks, and makes all phones leave the swarm. Safe to repeat.

    Raises:
        OperationError: a phone has not left.
    """
    echo("stopping the tasks of the old swarm")
    if swarm.leader is None:
        # Without a leader, nothing replaces a task that ends.
        stop_containers(swarm.members, {})
    else:
        with engine(swarm.leader) as manager:
            image_records.record_or_warn(manager, lab.hosts, echo)
            stop_all(manager, swarm.members)
    # Managers leave last, because a repeated run detects the address change only through them.
    workers = {host.name: host for host in swarm.members if host.name not in swarm.managers}
    for hosts in (workers, {name: lab.hosts[name] for name in swarm.managers}):
        if errors := [str(error) for error in query_all(_leave, hosts).values() if error]:
            again = f"Not all phones have left the old swarm; run `{hint('take-over')}` again"
            raise OperationError("\n".join([*errors, again]))
    echo(f"left the old swarm: {', '.join(host.name for host in swarm.members)}")


def _leave(host: Host) -> None:
    with engine(host, LEAVE_TIMEOUT_SECONDS) as phone:
        phone.post("/swarm/leave", force=True)
