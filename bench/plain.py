"""Runs the demo shop go-coffee as plain containers on this computer, for comparison with Swarm.

The containers have the images, settings and memory limits of ``stacks/go_coffee.yml``, and one
bridge network.
"""

from collections.abc import Callable, Generator
from contextlib import contextmanager

from bench.cluster import ROOT
from cloudlet.operations.errors import OperationError
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.images import build
from components import compose
from components.base.polling import poll
from load_test.shop import Shop, ask

NAME = "cloudlet-plain"
# No lab uses this loopback address: theirs end in 1 to 252.
ADDRESS = "127.0.0.254"
READY_TIMEOUT_SECONDS = 120.0
# The password protects nothing: the containers run for minutes, on a loopback address.
PASSWORD = "plain"
_DOCKER = DockerCli()


@contextmanager
def shop(echo: Callable[[str], None]) -> Generator[Shop]:
    """Runs the demo app go-coffee in containers during the block, then removes it and its data.

    Raises:
        RuntimeError, LabError: the shop does not start.
    """
    images = build(echo, _DOCKER)
    file = ROOT / "stacks" / "go_coffee.yml"
    spec = compose.load(
        file.read_text(),
        source=file.name,
        stack="plain",
        variables={
            "ENTRY_ADDRESS": ADDRESS,
            # The containers publish their ports at ADDRESS only, whatever the file says.
            "CLOUDLET_HTTP_BIND": "0.0.0.0",  # noqa: S104
            "POSTGRES_PASSWORD": PASSWORD,
            "RABBITMQ_PASSWORD": PASSWORD,
        },
        read=lambda path: (file.parent / path).read_bytes(),
    )
    _remove()
    try:
        _DOCKER.run("network", "create", NAME)
        for service in spec.services.values():
            _DOCKER.run(*run_arguments(service, images[service.image]))
        made = Shop(
            api=f"http://{ADDRESS}:5000",
            broker=f"http://{ADDRESS}:15672",
            login=f"coffee:{PASSWORD}",
        )
        _wait_until_ready(made)
        yield made
    finally:
        _remove()


def run_arguments(service: compose.Service, image: str) -> list[str]:
    """Returns the ``docker run`` arguments for a service, with each setting that affects speed."""
    options = [f"--env={name}={value}" for name, value in service.environment.items()]
    options += [f"--publish={ADDRESS}:{port.published}:{port.target}" for port in service.ports]
    if service.hostname:
        options.append(f"--hostname={service.hostname}")
    if service.resources.limit_memory:
        options.append(f"--memory={service.resources.limit_memory}")
    return [
        *("run", "--detach", f"--name={NAME}-{service.name}", f"--network={NAME}"),
        *(f"--network-alias={service.name}", "--restart=always", *options),
        *(f"--volume={mount.target}" for mount in service.mounts if mount.type == "volume"),
        image,
        *service.command,
    ]


def _wait_until_ready(made: Shop) -> None:
    last_error = None
    for _ in poll(READY_TIMEOUT_SECONDS, every=1):
        try:
            with ask(f"{made.api}/v1/api/item-types"), ask(f"{made.api}/v1/fulfillment-orders"):
                made.depth()
                return
        except OperationError as error:
            last_error = error
    raise RuntimeError(f"the plain shop does not start: {last_error}")


def _remove() -> None:
    containers = _DOCKER.run("ps", "--all", "--quiet", f"--filter=name=^{NAME}-").split()
    if containers:
        _DOCKER.run("rm", "--force", "--volumes", *containers)
    if _DOCKER.run("network", "ls", "--quiet", f"--filter=name=^{NAME}$"):
        _DOCKER.run("network", "rm", NAME)
