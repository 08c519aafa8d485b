"""Creates the docker provider for a swarm, which connects to any reachable manager."""

import pulumi
import pulumi_docker as docker

from components.project import dial_file
from components.project.folder import lab_folder
from components.pulumi_compat import is_mocked
from components.remote.docker_ssh import address, ssh_options
from components.remote.swarm_api import Access


def provider(
    name: str,
    *,
    access: Access,
    after: pulumi.Input[pulumi.Resource] | None = None,
    opts: pulumi.ResourceOptions | None = None,
) -> docker.Provider:
    """Returns a docker provider for the swarm's resources. It connects on first use."""
    if not is_mocked():
        dial_file.update(lab_folder())
    waits = pulumi.ResourceOptions(depends_on=[] if after is None else [after])
    return docker.Provider(
        name,
        host=access.reachable_through.apply(lambda phones: address(phones[0])),
        ssh_opts=pulumi.Output.all(access.swarm_id, access.reachable_through).apply(
            lambda known: ssh_options(known[0], known[1])
        ),
        # Otherwise the provider reads DOCKER_CONTEXT, DOCKER_CERT_PATH and similar variables, which
        # override the host.
        context="",
        cert_path="",
        ca_material="",
        cert_material="",
        key_material="",
        opts=pulumi.ResourceOptions.merge(opts, waits),
    )
