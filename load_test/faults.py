"""Injects and repairs the faults of `make drill`, a failure test under load."""

from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.simulator.faults import Faults
from cloudlet.simulator.topology import SimulatedLab
from components.config.lab import LabConfig
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.scripts import run_script
from components.remote.shell import command
from components.remote.ssh import connect
from components.remote.swarm_api import any_manager, name_of, update_node, update_spec
from components.remote.swarm_objects import NodeSpec, ServiceSpec
from components.services.readiness.convergence import assess
from components.services.readiness.task_records import tasks_by_service

from .shop import STACK
from .watch import SwarmLayout, read_swarm

DATABASE = f"{STACK}_postgres"
PROXY = f"{STACK}_proxy"
# The shop is down without any one of these services.
PARTS = {PROXY: "the proxy", DATABASE: "the database", f"{STACK}_rabbitmq": "the broker"}
CUT_SECONDS = 60.0
_MOVING = f"""
ip -4 -o address show | grep -qF " $1/" && echo "the lab's address"
replica=$(docker ps -q --filter name=^{STACK}_replicas)
[ -n "$replica" ] && docker exec "$replica" psql --host=/tmp --username=postgres -Atc \\
    'SELECT pg_is_in_recovery()' 2>/dev/null | grep -qx f && echo "the database"
"""


@dataclass(frozen=True, kw_only=True)
class Fault:
    """A fault. The callback ``do`` injects it, and returns once it is in effect; ``repair`` removes
    it, even if ``do`` was never called. The fault lasts for at least ``least`` seconds."""

    title: str
    do: Callable[[], None]
    repair: Callable[[], None]
    least: float = 30.0


def about(phone: str, role: str, snapshot: SwarmLayout, more: Iterable[str] = ()) -> str:
    """Describes a phone and its critical services, as in ``worker phone-4 with the database``."""
    parts = [
        name for service, name in PARTS.items() if _phone_of_only_task(service, snapshot) == phone
    ]
    parts += more
    return f"{role} {phone}" + (f" with {' and '.join(parts)}" if parts else "")


def moving(lab: DeployedLab, phone: str) -> list[str]:
    """Lists the phone's current roles: holder of the floating IP address, PostgreSQL primary."""
    with connect(lab.host(phone)) as session:
        reply = session.run(command(lab.configured.floating_address or "none"), _MOVING)
    return reply.stdout.splitlines()


def most_used(phones: Iterable[str], snapshot: SwarmLayout) -> str | None:
    """Returns the phone with the most demo shop tasks among those without a critical task.

    A critical task is the shop's only proxy, database or broker; moving it takes the shop down.
    """
    parts = {_phone_of_only_task(service, snapshot) for service in PARTS}
    fit = [phone for phone in phones if phone not in parts]
    return max(fit, key=lambda phone: (_task_count(phone, snapshot), phone), default=None)


def _phone_of_only_task(service: str, snapshot: SwarmLayout) -> str | None:
    there = snapshot.places.get(service, ())
    return there[0] if len(there) == 1 else None


def _task_count(phone: str, snapshot: SwarmLayout) -> int:
    return sum(
        there.count(phone)
        for name, there in snapshot.places.items()
        if name.startswith(f"{STACK}_") and name not in PARTS
    )


def phones_outside(simulated: SimulatedLab, settings: LabConfig) -> list[str]:
    """Returns the lab's phones that are not those of this simulated lab."""
    inside = {(phone.name, simulated.loopback, phone.ssh_port) for phone in simulated.phones(99)}
    return [
        name
        for name, phone in settings.phones.items()
        if (name, phone.ssh_host, phone.ssh_port) not in inside
    ]


def killed(lab: DeployedLab, phone: str, what: str, simulated: str | None) -> Fault:
    """Returns a fault that cuts a phone's power in the simulated lab named ``simulated``.

    A real phone is rebooted instead, because it could not be switched on again remotely.
    """
    if simulated:
        return _simulated(f"{what} killed", Faults(simulated).power(phone), Fault.least)

    def reboot() -> None:
        with connect(lab.host(phone)) as session:
            run_script(session, "reboot.sh")

    return Fault(title=f"{what} rebooted", do=reboot, repair=lambda: None)


def cut_off(lab: DeployedLab, phone: str, what: str, simulated: str | None) -> Fault:
    """Returns a fault that disconnects a phone from the network, while its programs keep running.

    A real phone restores its wifi with a timer, because it is unreachable meanwhile.
    """
    title = f"{what} cut off"
    if simulated:
        return _simulated(title, Faults(simulated).wifi(phone), CUT_SECONDS)

    def cut() -> None:
        with connect(lab.host(phone)) as session:
            run_script(session, "offline.sh", str(int(CUT_SECONDS)))

    return Fault(title=title, do=cut, repair=lambda: None, least=CUT_SECONDS)


def drained(lab: DeployedLab, phone: str) -> Fault:
    """Returns a fault that drains a phone: Swarm moves all its tasks to other phones."""

    def make(availability: str) -> None:
        def change(spec: NodeSpec) -> None:
            spec["Availability"] = availability

        with any_manager(lab.managers, lab.swarm_id) as manager:
            update_node(manager, _node(manager, phone), change)

    return Fault(
        title=f"{phone} drained", do=partial(make, "drain"), repair=partial(make, "active")
    )


def updated(lab: DeployedLab, title: str, services: Sequence[str]) -> Fault:
    """Returns a fault that updates the images of ``services`` in turn; its repair rolls back.

    The new image is the same build under another tag. Every phone already has it, but Swarm
    replaces every task, as for a new image.
    """
    original_images: dict[str, str] = {}

    def set_image(service: str, image: Callable[[str], str]) -> None:
        def change(spec: ServiceSpec) -> None:
            container = spec["TaskTemplate"]["ContainerSpec"]
            original_images.setdefault(service, container["Image"])
            container["Image"] = image(container["Image"])

        with any_manager(lab.managers, lab.swarm_id) as manager:
            update_spec(manager, f"/services/{service}", change)

    def do() -> None:
        for service in services:
            set_image(service, renamed)

    def repair() -> None:
        for service, image in original_images.items():
            set_image(service, lambda _now, image=image: image)

    return Fault(title=title, do=do, repair=repair)


def renamed(image: str) -> str:
    """Renames an image by adding or removing a tag. Raises OperationError if it has no digest."""
    name, _, digest = image.partition("@")
    if not digest:
        raise OperationError(f"{image} has no digest; `{hint('up')}` adds it")
    folder, slash, last = name.rpartition("/")
    bare, _, tag = last.partition(":")
    return f"{folder}{slash}{bare if tag else f'{bare}:drill'}@{digest}"


def missing(manager: Engine) -> list[str]:
    """Describes the phones that are not ready, and the services with too few running tasks."""
    lacks = [
        f"{name_of(node)} is {node['Status']['State']}, {node['Spec']['Availability']}"
        for node in manager.get("/nodes")
        if (node["Status"]["State"], node["Spec"]["Availability"]) != ("ready", "active")
    ]
    return lacks + unconverged(manager)


def unconverged(manager: Engine) -> list[str]:
    """Describes the services that have fewer running tasks than desired."""
    tasks = tasks_by_service(manager.get("/tasks"))
    return [
        f"{service['Spec']['Name']} lacks tasks"
        for service in manager.get("/services", status=True)
        if not assess(service, tasks[service["ID"]]).converged
    ]


def seen(lab: DeployedLab) -> SwarmLayout:
    """Queries a manager for the current state of the swarm."""
    with any_manager(lab.managers, lab.swarm_id) as manager:
        return read_swarm(manager)


def _simulated(title: str, fault: AbstractContextManager[None], least: float) -> Fault:
    held = ExitStack()
    return Fault(title=title, do=lambda: held.enter_context(fault), repair=held.close, least=least)


def _node(manager: Engine, phone: str) -> str:
    for node in manager.get("/nodes"):
        if name_of(node) == phone:
            return node["ID"]
    raise OperationError(f"{phone} is not in the swarm; run `{hint('up')}` to add it")
