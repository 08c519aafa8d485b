"""Admins of one simulated lab, each with a state and files of their own."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tests.lab.support.harness import Lab, Run

WEB = """
services:
  web:
    image: shop/plain:1
    environment: {VERSION: "NUMBER"}
    deploy: {replicas: 2}
"""


class Admin:
    """Somebody with a computer that has no state yet."""

    def __init__(self, folder: Path) -> None:
        self.lab = Lab(folder)

    def write(self, stacks: dict[str, str], **changes: Any) -> None:
        """Writes the lab's file, and a compose file for each stack."""
        files = {name: self.lab.folder / f"{name}.yml" for name in stacks}
        for name, file in files.items():
            file.write_text(stacks[name])
        named = {name: {"file": str(file)} for name, file in files.items()}
        self.lab.configure(stacks=named, **changes)

    def up(self, stacks: dict[str, str], **changes: Any) -> Run:
        self.write(stacks, **changes)
        return self.lab.up()

    def has_empty_plan(self) -> bool:
        """Also after a look at the phones."""
        for more in ((), ("--refresh",)):
            self.lab.pulumi("preview", "--expect-no-changes", *more).ok()
        return True


def web(version: int) -> dict[str, str]:
    """The stack ``shop``, whose service has this version in its environment."""
    return {"shop": WEB.replace("NUMBER", str(version))}


def environment(lab: Lab, service: str) -> str:
    form = "{{.Spec.TaskTemplate.ContainerSpec.Env}}"
    return lab.on("phone-1", f"docker service inspect -f '{form}' {service}").strip()


def listed(lab: Lab, kind: str) -> set[str]:
    """The names of the swarm's services, networks, secrets or configs."""
    return {*lab.on("phone-1", f"docker {kind} ls --format '{{{{.Name}}}}'").split()}
