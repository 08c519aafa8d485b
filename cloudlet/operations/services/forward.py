"""Forwards a local port to a port of a task, even one that is not published."""

import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import NoReturn

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import RecordedLab
from cloudlet.operations.monitoring.task_reports import SCRIPT
from components.base.errors import CloudletError
from components.remote import logins, shell
from components.remote.ssh import ENDS_LAST, Host
from components.remote.tunnel import copy

from . import task_exec
from .running import Task

LOOPBACK = "127.0.0.1"


def serve(
    lab: RecordedLab,
    name: str,
    ports: tuple[int | None, int],
    phone: str,
    echo: Callable[[str], None],
) -> NoReturn:
    """Forwards local port ``ports[0]`` to port ``ports[1]`` of the service's task, until Ctrl-C.

    Raises:
        OperationError: the service has no task, or this computer's port is taken.
    """
    local, port = ports
    host, task = task_exec.find(lab, name, phone)
    with listen(local, port) as listener:
        echo(
            f"{LOOPBACK}:{listener.getsockname()[1]} leads to port {port} of {task.service} on "
            f"{host.name}. Ctrl-C ends it."
        )
        _accept(listener, partial(task_exec.find, lab, task.service, phone), port, echo)


def in_background(lab: RecordedLab, service: str, port: int, echo: Callable[[str], None]) -> str:
    """Forwards a free local port to the service until this process ends. Returns ``HOST:PORT``."""
    listener = socket.create_server((LOOPBACK, 0))
    find = partial(task_exec.find, lab, service)
    threading.Thread(target=_accept, args=(listener, find, port, echo), daemon=True).start()
    return f"{LOOPBACK}:{listener.getsockname()[1]}"


def _accept(
    listener: socket.socket,
    find: Callable[[], tuple[Host, Task]],
    port: int,
    echo: Callable[[str], None],
) -> NoReturn:
    def connect(here: socket.socket) -> None:
        # Swarm may have replaced the task since the last connection.
        with here:
            try:
                fault = _relay(here, *find(), port)
            except CloudletError as error:
                fault = str(error)
            if fault:
                echo(fault)

    while True:
        threading.Thread(target=connect, args=(listener.accept()[0],), daemon=True).start()


def listen(local: int | None, port: int) -> socket.socket:
    """Listens on the port ``local``. If that is None, tries ``port``, and then any free port."""
    try:
        return socket.create_server((LOOPBACK, local or port))
    except OSError as error:
        if local is None:
            return socket.create_server((LOOPBACK, 0))
        why = (error.strerror or "").partition(" (")[0].lower()
        raise OperationError(
            f"port {local} of this computer cannot be opened: {why}; write a different port, or "
            f"only {port} to get a free one"
        ) from None


def _relay(here: socket.socket, host: Host, task: Task, port: int) -> str:
    here.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    script = shell.script(SCRIPT)
    line = shell.command_for_data(script, "connect", str(task.pid), task.container, str(port))
    with (
        logins.connect(host) as session,
        session.open_channel(line + ENDS_LAST) as there,
    ):
        with suppress(OSError):
            there.sendall(script.encode())
        sending = threading.Thread(target=copy, args=(here, there), daemon=True)
        sending.start()
        copy(there, here)
        errors = there.recv_stderr(4096).decode(errors="replace").strip()
        sending.join()
    return f"{task.service} on {host.name}, port {port}: {errors}" if errors else ""
