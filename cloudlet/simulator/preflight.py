"""Finds out whether this computer can run simulated phones, before anything is built."""

import platform
import re
import socket
import tarfile
import uuid
from collections.abc import Generator, Sequence
from contextlib import contextmanager

from cloudlet.simulator import arguments
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import Completed
from components.project.hints import hint

SAME_MACHINE_ADVICE = (
    "run cloudlet on the machine that runs Docker, without a remote DOCKER_HOST or context. In a "
    "container, use --privileged and its own Docker instead of a mounted socket"
)
_EMPTY_ARCHIVE = bytes(tarfile.RECORDSIZE)
# runc and crun look for the command only after they have set up the container.
_ONLY_COMMAND_IS_MISSING = re.compile(r"executable file .*not found")


class UnsupportedError(LabError):
    """This computer cannot run simulated phones, for this `reason`."""

    def __init__(self, reason: str) -> None:
        super().__init__(f"{reason}\n`{hint('preview')}` and labs of real phones need no Docker")
        self.reason = reason


def engine(daemon: LocalDaemon) -> DockerCli:
    """Finds, starts or installs Docker. Raises UnsupportedError."""
    try:
        return daemon.ensure()
    except LabError as error:
        raise UnsupportedError(str(error)) from None


def check_without_installing(daemon: LocalDaemon) -> None:
    """Raises UnsupportedError for each cause that shows without installing or starting Docker."""
    try:
        docker = daemon.find_or_refuse()
    except LabError as error:
        raise UnsupportedError(str(error)) from None
    if docker is not None:
        capabilities(docker)


def capabilities(docker: DockerCli) -> Sequence[str]:
    """Returns the `docker run` capability options that a simulated phone needs on this host.

    Raises UnsupportedError if none work, or if this process could not reach the phone.
    """
    with _empty_image(docker) as image:
        if _is_on_other_network(docker, image) and not _may_forward_ports(docker):
            raise UnsupportedError(
                "Docker runs on a different network, so cloudlet could not reach the ports of "
                f"simulated phones: {SAME_MACHINE_ADVICE}"
            )
        refusals: list[Completed] = []
        for options in arguments.CAPABILITIES:
            done = docker.try_run(*arguments.probe(image, options))
            if done.ok or _ONLY_COMMAND_IS_MISSING.search(done.error):
                return options
            refusals.append(done)
        raise _cannot_run_phone(refusals[-1])


@contextmanager
def _empty_image(docker: DockerCli) -> Generator[str]:
    """Yields the name of a temporary image, which needs no pull."""
    # Several checkouts may probe one engine at the same time.
    image = f"cloudlet-lab/probe:{uuid.uuid4().hex}"
    done = docker.try_run("import", "-", image, stdin=_EMPTY_ARCHIVE)
    if not done.ok:
        raise _cannot_run_phone(done)
    try:
        yield image
    finally:
        docker.try_run("rmi", "--force", image)


def _cannot_run_phone(refusal: Completed) -> UnsupportedError:
    return UnsupportedError(
        f"Docker on this computer cannot run a simulated phone: {refusal.last_line}"
    )


def _is_on_other_network(docker: DockerCli, image: str) -> bool:
    """Returns whether the engine can publish a loopback port on which this process listens. It then
    has a loopback interface of its own."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        address, port = listener.getsockname()
        is_published = docker.try_run(*arguments.port_probe(image, address, port)).ok
    # Without its default bridge, Docker ignores the probe's port.
    return is_published and "bridge" in docker.networks()


def _may_forward_ports(docker: DockerCli) -> bool:
    """Returns whether Docker may run in a virtual machine of this computer. A separate program then
    forwards its ports, and ignores a busy one: https://github.com/lima-vm/lima/issues/3604"""
    # WSL's distributions share one kernel. Its variables would be missing under sudo or SSH.
    if platform.system() != "Linux" or docker.system.exists("/run/WSL"):
        return True
    kernel = docker.try_run("info", "--format={{.KernelVersion}}").out.strip()
    if kernel == platform.release():
        return False
    endpoint = docker.try_run("context", "inspect", "--format={{.Endpoints.docker.Host}}").out
    return endpoint.startswith("unix://")
