"""Runs a command in a new container of a service, as ``docker compose run`` does.

The container takes the guard port of a service that writes data. So Swarm itself keeps the service
waiting, and starts it when the container has ended, whatever has become of this process.
"""

import math
import os
import secrets
import shlex
import sys
from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack, contextmanager, redirect_stdout, suppress
from http import HTTPStatus
from threading import Event, Thread

from cloudlet.operations import labs, prompts
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import RecordedLab
from cloudlet.operations.phones import ssh_command
from components.base.polling import poll, wait_until
from components.compose.identifiers import ONE_OFF_LABEL
from components.images import registry_login
from components.project.hints import hint, option_hint
from components.remote import shell, streams
from components.remote.engine_api import Engine, EngineError, auth_headers, engine
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, Session, connect, connection_error
from components.remote.swarm_api import force_update, update_spec
from components.remote.swarm_objects import ServiceSpec
from components.services import carriers, command_start, job_runs, one_off, stopping
from components.services.one_off import LEASE_SECONDS, OneOff
from components.services.readiness.convergence import ALIVE
from components.services.readiness.task_records import UNASSIGNED, container_id, is_wanted
from components.services.readiness.verdict import SCHEDULING_TIMEOUT_SECONDS
from components.storage.volumes import anonymous_volumes

from . import one_off_place, running, service_lookup
from .one_off_place import Place

_SCRIPT = "one_off.sh"
_RENEW_SECONDS = 5.0


def run(
    lab: RecordedLab,
    name: str,
    asked: OneOff,
    echo: Callable[[str], None],
    *,
    terminal: bool,
    yes: bool,
) -> int:
    """Returns the command's exit code. ``echo`` must not print to stdout, which is the command's.

    Raises:
        OperationError: the container cannot start, or the user has declined to stop the service.
    """
    manager, snapshot = running.ask_manager(lab.managers)
    service = service_lookup.service(name, snapshot, lab.recorded)
    with engine(manager) as client:
        carriers.sweep(client)
        place = one_off_place.choose(service, snapshot, asked, lab.hosts)
        if place.stops_service:
            anonymous_volumes.refuse_stop(
                client, lab.hosts, [service.name], lab.configured.all_stacks
            )
        if place.stops_service and not yes:
            _confirm(place, snapshot, job_runs.time_of(client))
    host, carrier = lab.hosts[place.phone], one_off.name_for(service.name, secrets.token_hex(3))
    login = _login(lab, host, place.spec["TaskTemplate"]["ContainerSpec"]["Image"])
    with ExitStack() as stack:
        phone = stack.enter_context(connect(host))
        busybox = run_script(phone, _SCRIPT, "busybox_files", root=False).splitlines()
        spec = one_off.carrier(
            place.spec, asked, name=carrier, node=place.node, busybox=busybox, terminal=terminal
        )
        remover = shell.command("remove_after", carrier, str(LEASE_SECONDS))
        session = stack.enter_context(connect(manager))
        stack.enter_context(_lease(session, remover))
        stack.callback(_remove, lab, host, spec, echo)
        with engine(manager) as client:
            client.post("/services/create", spec, headers=auth_headers(login))
            container = _await_start(client, carrier, place, echo)
        grace = str(math.ceil(stopping.grace_seconds(spec["TaskTemplate"])))
        stopper = shell.command("stop_after", container, str(LEASE_SECONDS), grace)
        stack.enter_context(_lease(phone, stopper))
        # From now on, other commands see the container. One may have begun since the first look.
        one_off_place.refuse_busy_data(place.spec, running.read_from(manager), asked)
        tools = one_off.busybox_words(busybox)
        _send_command(phone, container, tools, place.spec, asked)
        line = command_start.attach_line(container, tools, terminal=terminal)
        return ssh_command.run_attached(host, line, terminal=terminal)


def _send_command(
    phone: Session, container: str, busybox: Sequence[str], service: ServiceSpec, asked: OneOff
) -> None:
    """Tells the waiting container what to run. Only now is the image surely on the phone."""
    with engine(phone.host) as client:
        facts = client.get(f"/containers/{container}/json")
        defaults = client.get(f"/images/{facts['Image']}/json")["Config"]
    words = one_off.words_of(
        service,
        asked,
        image_entrypoint=defaults.get("Entrypoint") or (),
        image_command=defaults.get("Cmd") or (),
    )
    if not words:
        raise OperationError(f"{service['Name']} has no command of its own; write one")
    text = command_start.start_text(busybox, words, asked.variables, facts["Config"]["Env"] or ())
    write = ["docker", "exec", "-i", container, *busybox, "dd", f"of={command_start.START_FILE}"]
    # Docker prints its reason for a failed start on standard output.
    streams.send(phone, f"{shlex.join(write)} >&2", [os.fsencode(text)])


def _login(lab: RecordedLab, host: Host, image: str) -> str:
    """Returns the header with which the phone pulls the image; empty if it needs none. Swarm does
    not reveal a service's login, so it comes from the lab's file, which needs the passphrase."""
    registry = registry_login.host_of(image)
    if registry not in lab.configured.logins or _has_image(host, image):
        return ""
    login = labs.configured(lab.stack).logins[registry]
    return registry_login.header(registry, login.username, login.password.get_secret_value())


def _has_image(host: Host, image: str) -> bool:
    try:
        with engine(host) as client:
            client.get(f"/images/{image}/json")
    except EngineError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        return False
    return True


def _confirm(place: Place, snapshot: running.SwarmSnapshot, now: float) -> None:
    name = place.spec["Name"]
    if one_off_place.is_working(name, place.node, snapshot, now):
        with redirect_stdout(sys.stderr):
            prompts.confirm(
                f"{name} runs, and its data has only one writer, so it stops until the command "
                f"ends. With {option_hint('read_only')}, it goes on, and the command can only read "
                "its files.",
                yes=False,
            )


@contextmanager
def _lease(session: Session, command: str) -> Generator[None]:
    """Starts a command of the script, awaits its first line, and sends it one every few seconds."""
    channel, ended = session.open_channel(command), Event()

    def renew() -> None:
        with suppress(OSError, EOFError):
            while not ended.wait(_RENEW_SECONDS):
                channel.sendall(b"\n")

    try:
        channel.settimeout(LEASE_SECONDS)
        channel.sendall(f"{shell.script(_SCRIPT)}\n".encode())
        if not channel.recv(1):
            raise EOFError
    except (OSError, EOFError) as error:
        raise connection_error(session.host, error) from None
    Thread(target=renew, daemon=True).start()
    try:
        yield
    finally:
        ended.set()


def _await_start(manager: Engine, carrier: str, place: Place, echo: Callable[[str], None]) -> str:
    """Returns the id of the running container. Replaces each task that has the guard port."""
    name, why = place.spec["Name"], "Swarm has made no task"
    replaced: set[str] = set()
    seconds = SCHEDULING_TIMEOUT_SECONDS + stopping.grace_seconds(place.spec["TaskTemplate"])
    for deadline in poll(seconds, every=0.25):
        for task in manager.get("/tasks", filters={"service": [carrier]}):
            state = task["Status"]["State"]
            why = task["Status"].get("Err") or f"its task is {state}"
            if state == "running":
                return container_id(task)
            if state in ALIVE and is_wanted(task):
                # The phone may have to pull the image.
                deadline.restart()
            elif state not in UNASSIGNED:
                raise OperationError(f"the container cannot start on {place.phone}: {why}")
        if place.stops_service and "already in use" in why:
            tasks = manager.get("/tasks", filters={"service": [name], "node": [place.node]})
            holders = {
                task["ID"] for task in tasks if is_wanted(task) and task["Status"]["State"] in ALIVE
            }
            if holders - replaced:
                echo(f"stopping {name}; it starts again when the command has ended")
                update_spec(manager, f"/services/{name}", force_update)
                replaced |= holders
    raise OperationError(
        f"the container cannot start on {place.phone}: {why}; `{hint('status')}` may say more"
    )


def _remove(lab: RecordedLab, host: Host, spec: ServiceSpec, echo: Callable[[str], None]) -> None:
    """Removes the carrier, and waits for its container. A failure keeps the command's exit code."""
    name = spec["Name"]
    filters = {"label": [f"com.docker.swarm.service.name={name}"]}
    with suppress(PhoneError, OperationError):
        with engine(running.ask_manager(lab.managers)[0]) as manager:
            carriers.delete(manager, name)
        with engine(host) as phone:
            if wait_until(
                lambda: not phone.get("/containers/json", all=True, filters=filters),
                stopping.grace_seconds(spec["TaskTemplate"]) + LEASE_SECONDS,
            ):
                return
    echo(
        f"warning: the container may still run on {host.name}; it ends by itself, and "
        f"{spec['Labels'][ONE_OFF_LABEL]} goes on"
    )
