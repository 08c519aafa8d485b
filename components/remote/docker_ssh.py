"""Builds the docker provider's ``ssh`` options, and starts a shared login (ControlMaster)."""

import shlex
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import suppress
from threading import Lock
from typing import Any

from components import dial
from components.project.dial_file import DIAL, PYTHON
from components.run import shared

from .ssh import Host

# The provider must wait while dial.py searches for a manager. dial.py has its own timeouts.
CONNECT_TIMEOUT_SECONDS = 60
# ssh gives its command to the user's own shell, which may be fish or csh.
_START_PYTHON = ("sh", "-c", f'exec "${{{PYTHON}:-python3}}" -IS "$@"', "dial")


class _ControlMasters:
    def __init__(self) -> None:
        self.by_swarm: dict[str, subprocess.Popen[bytes]] = {}
        self.mutex = Lock()


def address(phone: Mapping[str, Any]) -> str:
    """Returns the docker provider's ``ssh://`` URL; a ProxyCommand picks the actual manager."""
    host = Host.from_inputs(phone)
    return f"ssh://{host.user}@{host.host}:{host.port}"


def ssh_options(swarm_id: str, phones: Sequence[Mapping[str, Any]]) -> list[str]:
    """Returns ``ssh`` options that use dial.py as ProxyCommand, and ignore the user's config."""
    # The SSH user is fixed before dial.py chooses a phone.
    hosts = [Host.from_inputs(phone) for phone in phones if phone["user"] == phones[0]["user"]]
    keys = [host.host_key.split()[1] for host in hosts]
    entries = [dial.entry(host.host, host.port, host.host_key) for host in hosts]
    key_file = phones[0]["key_file"]
    # Pulumi starts its plugins in the folder of Pulumi.yaml. A path from there is the same on every
    # machine, and so is the plan.
    command = [*_START_PYTHON, DIAL, swarm_id, hosts[0].user, key_file, *entries]
    options = [
        # ssh expands tokens that begin with a percent sign.
        "ProxyCommand=" + shlex.join(command).replace("%", "%%"),
        *dial.ssh_options(key_file, keys),
        # ssh goes on to this key if the first one is missing or refused.
        f"IdentityFile={dial.key_link(key_file, hosts[0].host, hosts[0].port)}",
        f"ConnectTimeout={CONNECT_TIMEOUT_SECONDS}",
        f"ControlPath=.cloudlet/{swarm_id}.ssh",
        # The provider kills connections that it no longer needs, so none may be the master.
        "ControlMaster=no",
        # ControlPersist would hide the errors of dial.py.
        "ControlPersist=no",
    ]
    return [part for option in options for part in ("-o", option)]


def start_control_master(swarm_id: str, phones: Sequence[Mapping[str, Any]]) -> None:
    """Starts an SSH ControlMaster for the docker provider, which connects once for each resource.

    Connections beyond sshd's MaxSessions log in separately. The ControlMaster exits when this
    process and the last connection have ended. Gain: 1.2 s for eight parallel connections.
    """
    # ssh takes the first value of an option.
    command = ["ssh", "-o", "ControlMaster=auto", *ssh_options(swarm_id, phones), "-T"]
    masters = shared(_ControlMasters)
    with masters.mutex, suppress(OSError):
        if swarm_id not in masters.by_swarm:
            masters.by_swarm[swarm_id] = master = subprocess.Popen(
                [*command, "--", address(phones[0]), "echo; exec cat"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                # After Ctrl-C, Pulumi still completes the steps in progress.
                start_new_session=True,
            )
            assert master.stdout is not None
            master.stdout.readline()
