"""Creates a simulated lab for the benchmark, and measures commands on it."""

import json
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from bench import large_images, network
from bench.measure import Measured, measure
from bench.network import UNLIMITED, Speeds
from cloudlet.operations import plain_file
from cloudlet.pulumi_run.environment import pulumi_environment
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.topology import SimulatedLab
from components.project.layout import current_layout
from components.remote.ssh import Host

ROOT = Path(__file__).resolve().parent.parent
STACK_FILE = "bench/stack.yml"
LARGE_STACK_FILE = "bench/large.yml"
# Not dev, because `make up` would then start the phones of that lab.
STACK = "bench"
# No program listens at this port or above.
NOWHERE = ("127.0.0.9", 2999)


@dataclass(frozen=True, kw_only=True)
class BenchStep:
    """A command to benchmark: its display ``name``, and Pulumi's arguments or make's ``goals``."""

    name: str
    arguments: tuple[str, ...]
    goals: tuple[str, ...] = ()


_NO_PROMPT = ("--yes", "--skip-preview")
UP = BenchStep(name="up, bare phones", arguments=("up", *_NO_PROMPT), goals=("up",))
AGAIN = BenchStep(name="up, nothing to change", arguments=UP.arguments, goals=("up",))
PLAIN = BenchStep(name="pulumi up --yes, nothing to change", arguments=("up", "--yes"))
# The same work as a second run of Ansible's playbook.
CHECK = BenchStep(name="check and repair, nothing to change", arguments=(), goals=("refresh", "up"))
PREVIEW = BenchStep(name="preview", arguments=("preview",), goals=("preview",))
REFRESH = BenchStep(name="refresh", arguments=("refresh", *_NO_PROMPT), goals=("refresh",))
DESTROY = BenchStep(name="destroy", arguments=("destroy", *_NO_PROMPT), goals=("down",))
STATUS = BenchStep(name="status of the lab", arguments=(), goals=("status",))
STEPS = (UP, AGAIN, PLAIN, CHECK, PREVIEW, REFRESH, DESTROY)
# The commands whose time grows with the number of phones.
GROWING_STEPS = (UP, CHECK, STATUS)
# The tool's name in the results of `Cluster.empty`.
EMPTY = "an empty program"
# One stack with many services, on phones that are already a swarm.
PREVIEW_STACK = BenchStep(name="preview of a stack to come", arguments=PREVIEW.arguments)
UP_STACK = BenchStep(name="up of that stack", arguments=UP.arguments, goals=UP.goals)
PREVIEW_KEPT = BenchStep(
    name="preview of that stack, nothing to change", arguments=PREVIEW.arguments
)


@dataclass(frozen=True, kw_only=True)
class Cluster:
    """The benchmark's simulated lab ``name``, with configuration and Pulumi state in ``folder``.
    If ``speeds`` limits the bandwidth, the benchmark deploys large images to the phones. With the
    flag ``registry``, phone-1 runs an image registry, which cloudlet uses as a cache."""

    name: str
    folder: Path
    speeds: Speeds = UNLIMITED
    registry: bool = False
    encrypt: bool = True

    @property
    def stack_file(self) -> str:
        return LARGE_STACK_FILE if self.speeds else STACK_FILE

    @property
    def names(self) -> SimulatedLab:
        return SimulatedLab(name=self.name)

    @property
    def config(self) -> Path:
        return self.folder / f"Pulumi.{STACK}.yaml"

    def bare(self, phones: int) -> None:
        """Starts this many fresh phones, and writes their Pulumi config and an empty state."""
        self.remove_phones()
        self._lab("up", str(phones), "--closed")
        settings = yaml.safe_load(self._lab("config", str(phones)))["config"]
        if self.registry:
            settings["cloudlet:registry"] = {"phone": "phone-1"}
        if not self.encrypt:
            settings["cloudlet:swarm"] = {"encrypt": False}
        self._write(settings)
        if self.speeds:
            docker = LocalDaemon(log=print).ensure()
            large_images.ensure(docker, self.names, ROOT / LARGE_STACK_FILE)
            network.limit(docker, self.names, phones, self.speeds)

    def nowhere(self, phones: int) -> None:
        """Writes the configuration of phones that do not exist, and an empty Pulumi state."""
        settings = yaml.safe_load(self._lab("config", "4"))["config"]
        host, port = NOWHERE
        settings["cloudlet:phones"] = {
            f"phone-{number}": {
                "address": f"10.213.0.{number}",
                "role": "manager" if number <= 3 else "worker",
                "ssh": {"host": host, "port": port + number},
            }
            for number in range(1, phones + 1)
        }
        self._write(settings)

    def deploy(self, services: int) -> None:
        given = yaml.safe_load((ROOT / STACK_FILE).read_text())
        service = {**given["x-service"], "deploy": {"resources": {"limits": {"memory": "32M"}}}}
        names = [f"service-{number}" for number in range(1, services + 1)]
        stack = self.folder / "many.yml"
        stack.write_text(yaml.safe_dump({"services": dict.fromkeys(names, service)}))
        self.set_stacks({"many": {"file": str(stack)}})

    def remove_phones(self) -> None:
        self._lab("down", "--keep-images")

    def run(self, step: BenchStep) -> Measured:
        """Runs one command, and measures its time and memory. Raises RuntimeError if it fails."""
        if step.goals:
            return self.command(["make", *step.goals])
        options = ["--stack", STACK, "--non-interactive", "--config-file", str(self.config)]
        return measure(["pulumi", *step.arguments, *options], ROOT, self.environment()).checked(
            step.name
        )

    def command(self, words: Sequence[str]) -> Measured:
        variables = {"STACK": STACK, "PULUMI_OPTION_CONFIG_FILE": str(self.config)}
        # Under `make bench`, this would pass that command's variables on.
        variables["MAKEFLAGS"] = ""
        return measure(words, ROOT, {**self.environment(), **variables}).checked(shlex.join(words))

    def empty(self, step: BenchStep) -> Measured:
        """Times the step's Pulumi command on an empty program, to show Pulumi's own overhead."""
        folder, environment = self.folder / "state" / "empty", self.environment()
        if not folder.exists():
            folder.mkdir()
            project = yaml.safe_load((ROOT / "Pulumi.yaml").read_text())
            project["runtime"]["options"]["virtualenv"] = sys.prefix
            (folder / "Pulumi.yaml").write_text(
                yaml.safe_dump({"name": "empty", "runtime": project["runtime"]})
            )
            (folder / "__main__.py").touch()
            for first in (("stack", "init", "dev"), UP.arguments):
                measure(["pulumi", *first], folder, environment).checked(EMPTY)
        return measure(["pulumi", *step.arguments], folder, environment).checked(EMPTY)

    def idle(self, minutes: float) -> str:
        """Returns the table of what the idle phones use in this time."""
        options = [f"--stack={STACK}", f"--config-file={self.config}", f"--minutes={minutes}"]
        return self.command([sys.executable, "-m", "bench", "idle", *options]).output

    def environment(self) -> Mapping[str, str]:
        variables = {
            "PULUMI_BACKEND_URL": (self.folder / "state").as_uri(),
            "PULUMI_CONFIG_PASSPHRASE_FILE": str(ROOT / "lab" / "passphrase"),
        }
        return pulumi_environment(current_layout(), os.environ | variables)

    def state_kb(self) -> float:
        return next(self.folder.glob(f"state/.pulumi/stacks/*/{STACK}.json")).stat().st_size / 1000

    def outputs(self) -> dict[str, Any]:
        command = [sys.executable, "-m", "cloudlet", "pulumi", "stack", "output", "--json"]
        command += ["--stack", STACK]
        return json.loads(subprocess.check_output(command, cwd=ROOT, env=self.environment()))

    def host(self, phone: str) -> Host:
        """Returns how SSH reaches a phone, after the first `up`."""
        written = plain_file.settings(self.config) or {}
        return Host(
            name=phone,
            user=written["ssh"]["user"],
            key_file=str(ROOT / written["ssh"]["privateKeyFile"]),
            host_key=self.outputs()["phones"][phone]["hostKey"],
            **written["phones"][phone]["ssh"],
        )

    def set_stacks(self, stacks: Mapping[str, Any]) -> None:
        values = yaml.safe_load(self.config.read_text())
        values["config"]["cloudlet:stacks"] = stacks
        self.config.write_text(yaml.safe_dump(values, sort_keys=False))

    def _write(self, settings: Mapping[str, Any]) -> None:
        state = self.folder / "state"
        shutil.rmtree(state, ignore_errors=True)
        state.mkdir(parents=True)
        values = yaml.safe_load((ROOT / "Pulumi.dev.yaml").read_text())
        values["config"] |= settings
        values["config"]["cloudlet:stacks"] = {"bench": {"file": self.stack_file}}
        self.config.write_text(yaml.safe_dump(values, sort_keys=False))
        self._init_stack()

    def _init_stack(self) -> None:
        # Pulumi looks for the stack's file beside the project's, and would write a new one there.
        shutil.copy(ROOT / "Pulumi.yaml", self.folder)
        init = ["pulumi", "stack", "init", STACK, "--no-select", "--cwd", str(self.folder)]
        subprocess.run(init, env=self.environment(), check=True, capture_output=True)

    def _lab(self, *arguments: str) -> str:
        done = subprocess.run(
            [sys.executable, "-m", "cloudlet", "lab", "--name", self.name, *arguments],
            cwd=ROOT,
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode != 0:
            raise RuntimeError(f"lab {' '.join(arguments)} failed:\n{done.stderr}")
        return done.stdout


def programs() -> str:
    """Returns a line that says whether Pulumi uses its official plugins or cloudlet's replacements
    for them. This affects the results, because the official ones start more slowly."""
    if not (report := current_layout().report).is_file():
        raise RuntimeError("Pulumi is not installed yet; run `make ready`")
    lines = report.read_text().splitlines()
    return next((line for line in lines if line.startswith("Stand-ins")), "Official plugins")


def lifecycle(
    cluster: Cluster,
    phones: int,
    echo: Callable[[str], None],
    steps: Sequence[BenchStep],
    idle_minutes: float = 0,
) -> dict[str, Measured]:
    """Times the ``steps`` on bare phones. Before `down`, it prints the idle phones' resource usage
    over ``idle_minutes``."""
    cluster.bare(phones)
    measurements: dict[str, Measured] = {}
    for step in steps:
        if step is DESTROY and idle_minutes:
            echo(cluster.idle(idle_minutes))
        measurements[step.name] = done = cluster.run(step)
        echo(f"{phones} phones, {step.name}: {done.seconds:.1f} s, {done.peak_mb:.0f} MB")
        if step is UP:
            cpu, state = done.cpu_seconds / phones, cluster.state_kb() / phones
            echo(f"for each phone: {cpu:.2f} s of processor time, {state:.0f} kB of state")
    return measurements


def many(
    cluster: Cluster, services: int, runs: int, echo: Callable[[str], None]
) -> list[tuple[str, Measured]]:
    """Measures the preview and the deployment of a stack with many services, on four phones."""
    cluster.bare(4)
    cluster.set_stacks({})
    cluster.run(UP)
    measurements: list[tuple[str, Measured]] = []
    for _ in range(runs):
        cluster.deploy(services)
        for step in (PREVIEW_STACK, UP_STACK, PREVIEW_KEPT):
            done = cluster.run(step)
            measurements.append((f"{step.name}, {services} services", done))
            echo(f"{measurements[-1][0]}: {done.seconds:.1f} s, {done.peak_mb:.0f} MB")
        cluster.set_stacks({})
        cluster.run(UP)
    return measurements
