"""The docker provider for a swarm, which uses any manager that answers."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from typing import Any

import pulumi
import pulumi_docker as docker

from components import dial
from components.project import dial_file
from components.project.dial_file import DIAL, PYTHON
from components.project.folder import lab_folder
from components.remote.ssh import Host
from components.remote.swarm_api import Access

# The provider must wait while dial.py looks for a manager. dial.py has its own time limits.
PATIENCE_SECONDS = 60
# ssh gives its command to the user's own shell, which may be fish or csh.
_START_PYTHON = ("sh", "-c", f'exec "${{{PYTHON}:-python3}}" -IS "$@"', "dial")


def provider(name: str, *, access: Access, after: pulumi.Resource) -> docker.Provider:
    """A provider for resources of the swarm. It connects when it is used."""
    dial_file.update(lab_folder())
    return docker.Provider(
        name,
        host=access.reachable_through.apply(lambda phones: address(phones[0])),
        ssh_opts=pulumi.Output.all(access.swarm_id, access.reachable_through).apply(
            lambda known: ssh_options(known[0], known[1])
        ),
        # Without these, the provider takes DOCKER_CONTEXT, DOCKER_CERT_PATH and their like, and
        # prefers them to the host.
        context="",
        cert_path="",
        ca_material="",
        cert_material="",
        key_material="",
        opts=pulumi.ResourceOptions(depends_on=[after]),
    )


def address(phone: Mapping[str, Any]) -> str:
    """The address that the provider uses for the swarm. :mod:`dial` chooses the real phone."""
    host = Host.from_inputs(phone)
    return f"ssh://{host.user}@{host.host}:{host.port}"


def ssh_options(swarm_id: str, phones: Sequence[Mapping[str, Any]]) -> list[str]:
    """Options that make ``ssh`` connect through :mod:`dial`, and ignore the user's own settings."""
    # ssh has its user before dial.py chooses a phone.
    hosts = [Host.from_inputs(phone) for phone in phones if phone["user"] == phones[0]["user"]]
    keys = [host.host_key.split()[1] for host in hosts]
    places = [dial.entry(host.host, host.port, host.host_key) for host in hosts]
    # Pulumi starts its plugins in the folder of Pulumi.yaml. A path from there is the same on every
    # machine, and so is the plan.
    command = [*_START_PYTHON, DIAL, swarm_id, hosts[0].user, hosts[0].key_file, *places]
    options = [
        # ssh replaces texts that begin with a per cent sign.
        "ProxyCommand=" + shlex.join(command).replace("%", "%%"),
        *dial.ssh_options(hosts[0].key_file, keys),
        f"ConnectTimeout={PATIENCE_SECONDS}",
    ]
    return [part for option in options for part in ("-o", option)]
