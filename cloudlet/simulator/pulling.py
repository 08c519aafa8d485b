"""Pulls public images, if a registry answers."""

from __future__ import annotations

import re
from collections.abc import Iterable

from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.system import TIMED_OUT, Completed, Log

# Docker can take minutes to give up on a registry that drops packets.
_ANSWER_SECONDS = 30
_PULL_SECONDS = 900
_RETRY_PAUSES = (2, 8)
_TEMPORARY = re.compile(
    r"toomanyrequests|Too Many Requests|\b(429|50[0234]) |EOF|connection reset|handshake timeout"
)
# One failure may be one slow answer, so it does not show that this computer is offline.
_FAILURES_IF_OFFLINE = 2


def pull_all(docker: DockerCli, references: Iterable[str], log: Log) -> dict[str, str]:
    """The local tags of the images that could be pulled, by their public reference."""
    tags: dict[str, str] = {}
    for tried, reference in enumerate(references):
        if not tags and tried == _FAILURES_IF_OFFLINE:
            log("no pull has worked, so the other public images are not tried")
            break
        if tag := pull(docker, reference, log, online=bool(tags)):
            tags[reference] = tag
    return tags


def pull(docker: DockerCli, reference: str, log: Log, *, online: bool = False) -> str | None:
    """The local tag of the public image. After a failure, logs the reason and returns None.

    `online`: a different pull has worked, so a slow answer is worth waiting for.
    """
    was_there = docker.has_image(reference)
    if not was_there:
        log(f"{reference}: pulling the public image")
        done = _attempt(docker, reference, online)
        for pause in _RETRY_PAUSES:
            if done.ok or not _TEMPORARY.search(done.error):
                break
            log(f"{reference}: {done.last_line}; retrying in {pause} s")
            docker.system.sleep(pause)
            done = _attempt(docker, reference, online)
        if not done.ok:
            log(f"{reference}: cannot pull it: {done.last_line}")
            return None
    tag = pulled_tag(reference)
    docker.run("tag", reference, tag)
    if not was_there:
        docker.run("rmi", reference)
    return tag


def _attempt(docker: DockerCli, reference: str, online: bool) -> Completed:
    if not online:
        begun = docker.try_run("pull", reference, timeout=_ANSWER_SECONDS)
        # Docker prints its progress only when the registry has answered.
        if begun.code != TIMED_OUT or not begun.out.strip():
            return begun
    return docker.try_run("pull", reference, timeout=_PULL_SECONDS)


def local_name(reference: str) -> str:
    """The repository in which the lab keeps its own image of a public reference."""
    return f"cloudlet-lab/{reference.rsplit(':', 1)[0].rsplit('/', 1)[-1]}"


def pulled_tag(reference: str) -> str:
    """The local tag of the public image itself."""
    return f"{local_name(reference)}:{reference.rsplit(':', 1)[-1]}"
