"""Disables a phone's graphical interface, to free memory for services."""

from collections.abc import Iterable
from typing import Any

import pulumi
from pulumi.dynamic import Resource

from components.dynamic import echo
from components.project.program_terms import phone_setting
from components.remote import shell
from components.remote.scripts import run_script
from components.remote.ssh import (
    COMMAND_TIMEOUT_SECONDS,
    Host,
    Session,
    UnreachableError,
    connect,
)

from . import installed

SCRIPT = "graphical_interface.sh"


class _Props(installed.InstalledProps):
    address: str
    script: str  # its digest; empty while the interface is still on


class GraphicalInterfaceProvider(installed.Installer):
    """Turns a phone's GUI off. SSH is then the only access, so it first tests a key login."""

    script, installs = SCRIPT, "its graphical interface switched off"
    removes_with_arguments = True
    remains = "keeps its graphical interface switched off"
    updates = ("phone", "address", "script", *installed.INCOMPLETE)

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        yield from super().reasons(olds, news)
        if not olds["script"]:
            yield f"{olds['phone']['name']}: the graphical interface is still on"

    def call(self, action: str, props: _Props, seconds: float = COMMAND_TIMEOUT_SECONDS) -> str:
        host = Host.from_inputs(props["phone"])
        with connect(host) as session:
            if action == "serve":
                _require_wifi(session, props["address"])
            printed = run_script(session, SCRIPT, action, host.name, seconds=seconds)
        if action != "state":
            for line in printed.splitlines():
                echo(f"{host.name}: {line}")
        return printed


class GraphicalInterface(Resource, module="cloudlet", name="GraphicalInterface"):
    """Keeps a phone's GUI off while this resource exists. ``address`` is its wifi address."""

    def __init__(
        self,
        name: str,
        *,
        phone: pulumi.Input[dict[str, Any]],
        address: pulumi.Input[str],
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        props = {"phone": phone, "address": address, "script": shell.digest(shell.script(SCRIPT))}
        super().__init__(GraphicalInterfaceProvider(), name, props, opts)


def _require_wifi(session: Session, address: str) -> None:
    # The client's address and port, then the server's.
    words = session.run('echo "$SSH_CONNECTION"').stdout.split()
    if words[-2:-1] != [address]:
        raise UnreachableError(
            f"{session.host.name} keeps its graphical interface, because your key has not logged "
            f"in at its address {address}; remove {phone_setting(session.host.name, 'ssh.host')}, "
            "or let it lead to that address."
        )
