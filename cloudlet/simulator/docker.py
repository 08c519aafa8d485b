"""Runs the docker command, and shortens its errors."""

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from cloudlet.simulator.kinds import PhoneKind
from cloudlet.simulator.system import Completed, Log, System
from cloudlet.simulator.topology import KIND_LABEL, LABEL
from cloudlet.terminal import progress

# `Step 3/8 : RUN …` of the classic builder, `#7 [3/8] RUN …` of BuildKit.
_STEP = re.compile(r"^(?:Step |#\d+ \[)(?P<done>\d+)/(?P<all>\d+)", re.MULTILINE)


@dataclass(frozen=True, kw_only=True)
class Container:
    """A container as `docker ps` lists it. `kind` is the simulated phone's kind."""

    name: str
    image: str
    running: bool
    status: str
    kind: PhoneKind


@dataclass(frozen=True, kw_only=True)
class DockerCli:
    """The docker CLI. `command` begins with sudo if only root may use the engine."""

    command: tuple[str, ...] = ("docker",)
    system: System = field(default_factory=System)

    def try_run(
        self, *arguments: str, stdin: bytes | None = None, timeout: float | None = None
    ) -> Completed:
        return self.system.run([*self.command, *arguments], stdin=stdin, timeout=timeout)

    def run(self, *arguments: str, stdin: bytes | None = None) -> str:
        """Runs a docker command and returns its stdout. Raises LabError if it fails."""
        return self.try_run(*arguments, stdin=stdin).checked(f"docker {arguments[0]} failed")

    def build(
        self, tag: str, folder: str, log: Log, arguments: Sequence[str] = (), *, what: str
    ) -> None:
        """Builds an image. Shows a progress bar on a terminal, and otherwise logs each step."""
        counter = progress.ProgressCounter(what=f"  building {what}", unit="steps")

        def each_line(line: str) -> None:
            if step := _STEP.match(line):
                counter.done, counter.total = int(step["done"]) - 1, int(step["all"])
                if not progress.has_bars():
                    log(f"{what}: step {step['done']}/{step['all']}")

        def build(*settings: str) -> Completed:
            given = [f"--build-arg={argument}" for argument in arguments]
            command = [*self.command[:-1], "env", *settings, self.command[-1], "build"]
            with progress.bar(counter):
                return self.system.stream([*command, f"--tag={tag}", *given, folder], each_line)

        # The classic builder leaves no cache that `lab down` could not find.
        done = build("DOCKER_BUILDKIT=0")
        if not done.ok and not _STEP.search(done.out) and self.try_run("buildx", "version").ok:
            # A later release of Docker will have no classic builder.
            done = build("BUILDX_BUILDER=default", "BUILDKIT_PROGRESS=plain")
        done.checked(f"cannot build {what}")

    def proxies(self) -> list[str]:
        """Returns the user's environment variables for HTTP proxies, as NAME=VALUE."""
        names = ("http_proxy", "https_proxy", "no_proxy")
        return [f"{name}={value}" for name in names if (value := self.system.environment(name))]

    def architecture(self) -> str:
        return self.run("version", "--format={{.Server.Arch}}").strip()

    def has_image(self, reference: str) -> bool:
        return self.try_run("image", "inspect", "--format={{.Id}}", reference).ok

    def containers(self, *filters: str) -> list[Container]:
        """Returns all containers that match these `docker ps` filters, including stopped ones."""
        listed = self.run(
            "ps",
            "--all",
            *(f"--filter={condition}" for condition in filters),
            "--format={{json .}}",
        )
        rows: list[dict[str, Any]] = [json.loads(line) for line in listed.splitlines()]
        return [
            Container(
                name=row["Names"],
                image=row["Image"],
                running=row["State"] == "running",
                status=row["Status"],
                kind=_kind(row["Labels"]),
            )
            for row in rows
        ]

    def of_lab(self, name: str) -> dict[str, Container]:
        return {container.name: container for container in self.containers(f"label={LABEL}={name}")}

    def networks(self) -> dict[str, list[str]]:
        """Returns the IPv4 subnets of every Docker network, by the network's name."""
        names = self.run("network", "ls", "--format={{.Name}}").split()
        if not names:
            return {}
        subnets_by_network: dict[str, list[str]] = {}
        for network in json.loads(self.run("network", "inspect", *names)):
            configs = (network.get("IPAM") or {}).get("Config") or []
            subnets = [config.get("Subnet", "") for config in configs]
            subnets_by_network[network["Name"]] = [subnet for subnet in subnets if "." in subnet]
        return subnets_by_network


def _kind(labels: str) -> PhoneKind:
    # If a label's value had a comma, it would look like the next label.
    match = re.search(rf"(?:^|,){re.escape(KIND_LABEL)}=([^,]*)", labels)
    # Accepts any kind, because a newer checkout's lab may have unknown ones.
    return PhoneKind(words=tuple(match[1].split("+"))) if match else PhoneKind()
