"""Pulls public images, if a registry answers."""

from __future__ import annotations

from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.images.naming import pulled_tag
from cloudlet.simulator.system import TIMED_OUT, Log

# A reachable registry names what it will send well within this; an unreachable one can take minutes
# to be given up by Docker.
_ANSWER_SECONDS = 6
_PULL_SECONDS = 900


def pull(docker: DockerCli, reference: str, log: Log) -> str | None:
    """The local tag of the public image, or None where it can't be had soon."""
    was_there = docker.has_image(reference)
    if not was_there and not _pull(docker, reference, log):
        return None
    tag = pulled_tag(reference)
    docker.run("tag", reference, tag)
    if not was_there:
        docker.run("rmi", reference)
    return tag


def _pull(docker: DockerCli, reference: str, log: Log) -> bool:
    begun = docker.try_run("pull", reference, timeout=_ANSWER_SECONDS)
    if begun.code != TIMED_OUT or "Pulling from" not in begun.out:
        return begun.ok
    log(f"{reference}: pulling the public image")
    # Docker keeps the layers that it has, and goes on with the others.
    return docker.try_run("pull", reference, timeout=_PULL_SECONDS).ok
