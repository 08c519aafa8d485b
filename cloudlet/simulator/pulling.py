"""Pulls public images, if their registry is reachable."""

import re
from collections.abc import Iterable

from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.system import TIMED_OUT, Completed, Log
from cloudlet.terminal import progress
from components.base.retries import attempts
from components.project import offline

# Docker can take minutes to give up on a registry that drops packets.
_RESPONSE_TIMEOUT_SECONDS = 30
_PULL_TIMEOUT_SECONDS = 900
_RETRY_PAUSES = (2, 8)
_TEMPORARY = re.compile(
    r"toomanyrequests|Too Many Requests|\b(429|50[0234]) |EOF|connection reset|handshake timeout"
)
# One failure may be a slow response, so it does not prove that this computer is offline.
_FAILURES_IF_OFFLINE = 2


def pull_all(docker: DockerCli, references: Iterable[str], log: Log) -> dict[str, str]:
    """Pulls public images. Returns the local tag of each pulled image, by its public name."""
    tags: dict[str, str] = {}
    for tried, reference in enumerate(references):
        if not tags and tried == _FAILURES_IF_OFFLINE and not offline.is_on():
            log("no pull has worked, so the other public images are not tried")
            break
        if tag := pull(docker, reference, log, online=bool(tags)):
            tags[reference] = tag
    return tags


def pull(docker: DockerCli, reference: str, log: Log, *, online: bool = False) -> str | None:
    """Pulls a public image and returns its local tag; after a failure, logs it and returns None.

    Gives up early if the registry does not answer, unless `online` says that another pull worked.
    """
    was_there = docker.has_image(reference)
    if not was_there and offline.is_on():
        log(f"{reference}: not pulled, because {offline.REASON}")
        return None
    if not was_there:
        log(f"{reference}: pulling the public image")
        for is_last in attempts(_RETRY_PAUSES):
            with progress.bar(progress.ProgressCounter(what=f"  pulling {reference}")):
                done = _attempt(docker, reference, online)
            if done.ok:
                break
            if is_last or not _TEMPORARY.search(done.error):
                log(f"{reference}: cannot pull it: {done.last_line}")
                return None
            log(f"{reference}: {done.last_line}; retrying")
    tag = pulled_tag(reference)
    docker.run("tag", reference, tag)
    if not was_there:
        docker.run("rmi", reference)
    return tag


def _attempt(docker: DockerCli, reference: str, online: bool) -> Completed:
    if not online:
        begun = docker.try_run("pull", reference, timeout=_RESPONSE_TIMEOUT_SECONDS)
        # Docker prints its progress only when the registry has answered.
        if begun.code != TIMED_OUT or not begun.out.strip():
            return begun
    return docker.try_run("pull", reference, timeout=_PULL_TIMEOUT_SECONDS)


def local_name(reference: str) -> str:
    """Returns the simulator's local name for a public image, such as ``cloudlet-lab/redis``."""
    return f"cloudlet-lab/{reference.rsplit(':', 1)[0].rsplit('/', 1)[-1]}"


def pulled_tag(reference: str) -> str:
    """Returns the local tag of a pulled public image, such as ``cloudlet-lab/redis:7``. A locally
    built substitute for that image gets a different tag."""
    return f"{local_name(reference)}:{reference.rsplit(':', 1)[-1]}"
