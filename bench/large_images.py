"""Builds images as large as those of real applications, and pushes them to the lab's registry."""

import os
import tempfile
from pathlib import Path

import yaml

from cloudlet.simulator import registry
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.topology import SimulatedLab
from cloudlet.terminal.progress import print_stderr

_MEGABYTE = 1_000_000
# A program that runs on every phone. The registry of every lab has it.
_PROGRAM = "docker.io/juangonzalout/go-coffeeshop-product:latest"
# All images share the first layers, as images of one language do.
_SHARED_MB = (30, 20, 10)
_OWN_MB = (35, 20, 5)


def ensure(docker: DockerCli, lab: SimulatedLab, stack_file: Path) -> None:
    """Builds and pushes the images of ``stack_file`` that the lab's registry lacks. Each has 60 MB
    of unique and 60 MB of shared layers. The registry keeps them for later labs."""
    services = yaml.safe_load(stack_file.read_text())["services"]
    missing = registry.missing(lab, [service["image"] for service in services.values()])
    if not missing:
        return
    program = f"{lab.push_host}/{registry.mirror_name(_PROGRAM)}"
    docker.run("pull", "--quiet", program)
    with tempfile.TemporaryDirectory() as folder:
        shared = [_layer(Path(folder), f"shared-{size}", size) for size in _SHARED_MB]
        for reference in missing:
            own_layers = [_layer(Path(folder), f"own-{size}", size) for size in _OWN_MB]
            copies = [f"COPY {name} /{name}" for name in (*shared, *own_layers)]
            # An older Docker on this computer would write a check that first runs after 30 s.
            lines = [f"FROM {program}", *copies, "HEALTHCHECK NONE"]
            (Path(folder) / "Dockerfile").write_text("\n".join(lines))
            tag = f"cloudlet-lab/{registry.mirror_name(reference)}"
            docker.build(tag, folder, lambda _: None, what=reference)
            registry.put(docker, lab, {reference: tag}, print_stderr)
            docker.run("rmi", tag)
    docker.run("rmi", program)


def _layer(folder: Path, name: str, megabytes: int) -> str:
    (folder / name).write_bytes(os.urandom(megabytes * _MEGABYTE))
    return name
