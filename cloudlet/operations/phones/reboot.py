"""Reboots a phone, and checks that it rejoins the swarm in time, without help."""

from collections.abc import Callable

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import HEARTBEAT_TIMEOUT_SECONDS, SwarmNode, are_known, list_nodes
from components.base import quorum
from components.base.errors import CloudletError
from components.base.polling import Deadline, clock, wait_until
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, UnreachableError, connect
from components.remote.swarm_api import swarm_state

# A real phone must stop its containers, show its bootloader's warning and wait for the wifi.
TIMEOUT_SECONDS = 180.0
DOCKER_TIMEOUT_SECONDS = 5.0


def drill(
    lab: DeployedLab, phone: str, echo: Callable[[str], None], seconds: float = TIMEOUT_SECONDS
) -> float:
    """Reboots the phone, and returns the seconds until it was a ready swarm node again.

    Raises:
        OperationError: the phone is not in the swarm, or is not ready within ``seconds``.
    """
    host = lab.host(phone)
    # Other managers must confirm that the phone is back, except if it is the only manager.
    managers = [manager for manager in lab.managers if manager.name != phone] or [host]
    with connect(host) as session:
        booted = run_script(session, "boot_identity.sh", root=False)
        try:
            node_id = swarm_state(Engine(session, DOCKER_TIMEOUT_SECONDS))["NodeID"]
        except PhoneError:
            # The phone's Docker does not answer, so query the managers. This must work, because
            # `status` advises a reboot for a Docker that hangs.
            node_id = next((node.id for node in list_nodes(managers) if node.phone == phone), "")
        before = _entry(managers, node_id)
        if before is None:
            raise OperationError(f"{phone} is not in the swarm; run `{hint('up')}` to add it")
        _warn(list_nodes(managers), before, echo)
        echo(f"{phone}: rebooting")
        deadline = Deadline(seconds)
        run_script(session, "reboot.sh")
    missing = ""
    while not deadline.expired:
        clock.sleep(0.5)
        now = _why_not_ready(host, managers, booted=booted, before=before)
        took = deadline.elapsed
        if not now:
            # After an election, `status` would report the nodes that are still unknown.
            wait_until(lambda: _knows_all_nodes(managers), HEARTBEAT_TIMEOUT_SECONDS, every=0.5)
            return took
        # While Docker starts, only the detailed reason in brackets changes.
        if now.partition(" (")[0] != missing.partition(" (")[0]:
            echo(f"{took:5.1f} s  {now}")
        missing = now
    raise OperationError(
        f"{phone} is not back in the swarm {seconds:.0f} s after its reboot: {missing}. "
        f"`{hint('status')}` shows when it is back"
    )


def _why_not_ready(host: Host, managers: list[Host], *, booted: str, before: SwarmNode) -> str:
    try:
        with connect(host) as session:
            if run_script(session, "boot_identity.sh", root=False) == booted:
                return f"{host.name} has not gone down yet"
            state = swarm_state(Engine(session, DOCKER_TIMEOUT_SECONDS))
        if state["LocalNodeState"] != "active":
            error = state.get("Error")
            return f"its swarm state is {state['LocalNodeState']}" + (f": {error}" if error else "")
        if state["NodeID"] != before.id:
            return f"it is now node {state['NodeID']}, not {before.id}"
        now = _entry(managers, before.id)
    except UnreachableError:
        # The detailed reason changes all the time during a reboot, so it is left out.
        return f"{host.name} does not answer at {host.host}:{host.port}"
    except CloudletError as error:
        return str(error)
    if now is None:
        return "the managers no longer list it"
    # The old entry still says ready until the managers notice the reboot.
    if now.index == before.index:
        return "the managers have not heard from it yet"
    if now.state != "ready":
        return f"the managers list it as {now.state}"
    if now.role == "manager" and not now.reachable:
        return "the other managers do not reach it yet"
    return ""


def _knows_all_nodes(managers: list[Host]) -> bool:
    try:
        return are_known(list_nodes(managers))
    except OperationError:
        return False


def _entry(managers: list[Host], node_id: str) -> SwarmNode | None:
    return next((node for node in list_nodes(managers) if node.id == node_id), None)


def _warn(nodes: list[SwarmNode], going: SwarmNode, echo: Callable[[str], None]) -> None:
    managers = {node.id for node in nodes if node.is_manager}
    answering = {node.id for node in nodes if node.reachable} - {going.id}
    if len(nodes) == 1:
        echo("Meanwhile no service runs, because the lab has only this phone")
    elif going.id in managers and len(answering) < quorum.majority(len(managers)):
        echo(
            f"Meanwhile nothing in the swarm can change, because {quorum.majority(len(managers))} "
            f"of {len(managers)} managers must answer. Running services continue"
        )
