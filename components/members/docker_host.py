"""The docker provider for a swarm, which uses any manager that answers."""

from __future__ import annotations

import pulumi
import pulumi_docker as docker

from components.project import dial_file
from components.project.folder import lab_folder
from components.remote.docker_ssh import address, ssh_options
from components.remote.swarm_api import Access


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
