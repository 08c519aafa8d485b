"""A folder of compose files, deployed by ``docker stack deploy`` and as ours."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from components.compose import ComposeFile, StackSpec, load_files
from tests.support.lab.deployments import inspected, remove_with_docker
from tests.support.lab.harness import NAME, ROOT, Lab
from tests.support.lab.parity import Objects
from tests.support.lab.tiny_images import TinyImages

_THERE = "/tmp/corpus"


@dataclass(frozen=True, kw_only=True)
class Corpus:
    """The stack ``shop`` is ``shop.yml``, or ``shop.1.yml`` and ``shop.2.yml``.

    ``variables`` are given to every stack.
    """

    folder: Path
    variables: Mapping[str, str] = field(default_factory=dict[str, str])

    def files(self) -> dict[str, list[Path]]:
        """The compose files of each stack, by the stack's name."""
        found: dict[str, list[Path]] = {}
        for path in sorted(self.folder.glob("*.yml")):
            found.setdefault(path.name.split(".")[0], []).append(path)
        return found

    def configured(self, names: Iterable[str]) -> dict[str, Any]:
        """``cloudlet:stacks`` for these stacks."""
        files = self.files()
        return {
            name: {"files": [str(path) for path in files[name]], "variables": dict(self.variables)}
            for name in names
        }

    def spec(self, name: str) -> StackSpec:
        """A stack as cloudlet reads it."""
        return load_files(
            [ComposeFile(source=path.name, text=path.read_text()) for path in self.files()[name]],
            stack=name,
            variables=self.variables,
            read=lambda path: (self.folder / path).read_bytes(),
        )

    def push_images(
        self, tiny: TinyImages, names: Iterable[str], *, programs: bool = False
    ) -> None:
        """Every image of the stacks, under its own name and all the same program."""
        specs = [self.spec(name) for name in names]
        images = {service.image for spec in specs for service in spec.services.values()}
        for image in sorted(each.removeprefix("docker.io/") for each in images):
            tagged = image if ":" in image else f"{image}:latest"
            tiny.push(tagged if "/" in tagged else f"library/{tagged}", programs=programs)

    def deployed_by_docker(self, lab: Lab, names: Sequence[str]) -> Objects:
        """What ``docker stack deploy`` makes of stacks; they are gone again afterwards."""
        self.send(lab)
        for name in names:
            lab.on("phone-1", self.command(name))
        found = inspected(lab)
        remove_with_docker(lab, *names)
        return found

    def send(self, lab: Lab) -> None:
        """Puts the files where :meth:`command` finds them."""
        lab.on("phone-1", f"rm -rf {_THERE}")
        there = f"cloudlet-{NAME}-phone-1:{_THERE}"
        subprocess.run(["docker", "cp", "-q", self.folder, there], check=True)

    def command(self, name: str) -> str:
        """Docker's own, for phone-1."""
        variables = " ".join(f"{key}='{value}'" for key, value in self.variables.items())
        given = " ".join(f"-c {path.name}" for path in self.files()[name])
        return f"cd {_THERE}; {variables} docker stack deploy --detach=true {given} {name} 2>&1"


PARITY = Corpus(
    folder=ROOT / "tests" / "parity",
    variables={"SET": "set value", "SET_EMPTY": "", "FROM_SHELL": "shell", "WORKER_TAG": "3"},
)
