"""Finds the services, secrets and configs that keep their Docker name under a different key, or in
a different stack. Does no I/O.

Such an object stays, and only its resource gets a new name.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from components.compose import StackSpec
from components.services.specs.fingerprints import fingerprint
from components.state.identities import docker_stacks
from components.state.records import Saved
from components.state.stacks import DockerObject

_FINGERPRINT = re.compile(r"[- ]([0-9a-f]{8})$")


@dataclass(frozen=True, kw_only=True)
class Holder:
    """The resource that has a name in Docker, its stack, and the hash of its content, if known."""

    urn: str
    stack: str
    fingerprint: str = ""


def holders(saved: Saved) -> dict[tuple[str, str], Holder]:
    """Returns the holders among one swarm's ``saved`` resources, by kind and name in Docker."""
    stacks = docker_stacks(saved)
    by_name: dict[tuple[str, str], Holder] = {}
    for old in DockerObject.all(saved):
        if old.kind != "networks" or old.is_adopted:
            hashed = _FINGERPRINT.search(old.mark or old.urn)
            by_name[old.kind, old.name] = Holder(
                urn=old.urn, stack=stacks[old.parent], fingerprint=hashed[1] if hashed else ""
            )
    return by_name


def problems(
    held: Mapping[tuple[str, str], Holder], stacks: Collection[StackSpec]
) -> Iterator[str]:
    """Yields an error for each job that has a service's name, and for each secret or config that
    has new content under its old fixed name."""
    for stack in stacks:
        for key, service in stack.services.items():
            if service.mode.endswith("job") and ("services", f"{stack.name}_{key}") in held:
                yield becomes_job(f"{stack.name}_{key}")
        for kind, contents in (("secrets", stack.secrets), ("configs", stack.configs)):
            for key, content in contents.items():
                holder = held.get((kind, content.name))
                if holder is None or content.external or not content.pinned_name:
                    continue
                if holder.fingerprint not in ("", fingerprint(content)):
                    yield new_content(stack.name, f"{kind}.{key}", content.name)


def becomes_job(service: str) -> str:
    """Returns the error for a job with a service's name. Pulumi would delete the service last."""
    return f"{service}: Swarm cannot turn a running service into a job; give the job another name"


def new_content(stack: str, key: str, name: str) -> str:
    """Returns the error for new content, from its key in the compose file and its Docker name."""
    return (
        f"stacks.{stack}: {key}: has new content, but Swarm cannot change what is named {name}; "
        "write a different name:, or remove name:"
    )
