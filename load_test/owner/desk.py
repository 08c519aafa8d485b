"""The simulated user's computer: its own lab file and Pulumi state, and commands that use them."""

import os
import pty
import secrets
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import yaml

from cloudlet.operations.prompts import PASSPHRASE
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.pulumi_run.environment import PASSPHRASES, pulumi_environment
from cloudlet.simulator import configuration
from cloudlet.simulator.topology import PHONES, SimulatedLab
from components.base.polling import Deadline, clock
from components.project.layout import current_layout
from components.project.run_log import CONFIG_FILE

from .advice import CommandReply, RoundError, Words
from .rounds import PLAIN, SAFE

PORTS = {SAFE: 25433, PLAIN: 25434}
COMMAND_TIMEOUT_SECONDS = 600
_PROMPT = "Type yes to continue: "
_COPIED = ("cloudlet:password", "cloudlet:wifiPassword", "cloudlet:routing", "cloudlet:swarm")
# These commands get --yes: their prompts only list the requested change, and cost a preview.
_UNASKED = ("up", "refresh", "down")


class Desk:
    """Runs the simulated user's commands. Its lab is not named ``dev``, because for that name `up`
    would also start simulated phones, and `down` would remove them."""

    def __init__(self, user_stack: PulumiStack, lab: SimulatedLab, folder: Path) -> None:
        self.name, self.folder = f"campaign-{lab.name}", folder
        self.file = folder / f"Pulumi.{self.name}.yaml"
        self._count = 0
        (folder / "state").mkdir(parents=True)
        usual = pulumi_environment(current_layout(), stack=user_stack.name)
        self._variables = {
            **os.environ,
            **{name: usual[name] for name in PASSPHRASES if name in usual},
            "PULUMI_BACKEND_URL": (folder / "state").as_uri(),
            CONFIG_FILE: str(self.file),
            PASSPHRASE: "campaign",
        }
        self.file.write_text(
            yaml.safe_dump(_lab_file(user_stack.file, lab, folder), sort_keys=False), "utf-8"
        )

    def make_state(self) -> None:
        # cloudlet makes a Pulumi stack only for a file in the project's folder.
        beside = ROOT / self.file.name
        beside.write_bytes(self.file.read_bytes())
        try:
            result = self.run(("pulumi", "stack", "export"), lambda _question: None)
        finally:
            beside.unlink()
        if not result.ok:
            raise RoundError(result.text)

    def read(self, key: str) -> dict[str, Any]:
        return yaml.safe_load(self.file.read_text("utf-8"))["config"][f"cloudlet:{key}"]

    @contextmanager
    def editing(self, key: str) -> Generator[dict[str, Any]]:
        whole = yaml.safe_load(self.file.read_text("utf-8"))
        yield whole["config"][f"cloudlet:{key}"]
        self.file.write_text(yaml.safe_dump(whole, sort_keys=False), "utf-8")

    @property
    def last_log(self) -> str:
        return f"{self._count:03}"

    def run(self, words: Words, read_question: Callable[[str], None]) -> CommandReply:
        """Runs a command on a terminal, and types yes after ``read_question`` has returned.

        Raises:
            RoundError: the command printed a traceback, or did not end.
        """
        self._count += 1
        log = self.folder / f"{self.last_log}-{words[0]}.log"
        options = ["--stack", self.name, *["--yes"] * (words[0] in _UNASKED)]
        typed = [*words, *options] if words[0] == "pulumi" else [words[0], *options, *words[1:]]
        log.write_text(f"{time.strftime('%T')} cloudlet {' '.join(typed)}\n", "utf-8")
        with self._started(typed, log) as (process, keyboard):
            deadline, answered = Deadline(COMMAND_TIMEOUT_SECONDS), 0
            while process.poll() is None:
                if deadline.expired:
                    raise RoundError(f"`{' '.join(words)}` hangs; its output is in {log}")
                *questions, _ = _printed(log).split(_PROMPT)
                if len(questions) > answered:
                    read_question(questions[answered])
                    os.write(keyboard, b"yes\n")
                    answered += 1
                clock.sleep(0.2)
        text = _printed(log)
        if "Traceback (most recent call last)" in text:
            raise RoundError(f"`{' '.join(words)}` printed a traceback; it is in {log}")
        return CommandReply(process.returncode == 0, text.split(_PROMPT)[-1], deadline.elapsed)

    @contextmanager
    def _started(
        self, words: list[str], log: Path
    ) -> Generator[tuple[subprocess.Popen[bytes], int]]:
        keyboard, terminal = pty.openpty()
        with log.open("a") as out:
            process = subprocess.Popen(
                [sys.executable, "-m", "cloudlet", *words],
                env=self._variables,
                stdin=terminal,
                stdout=out,
                stderr=out,
                start_new_session=True,
            )
        try:
            yield process, keyboard
        finally:
            if process.poll() is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()
            os.close(keyboard)
            os.close(terminal)


def _printed(log: Path) -> str:
    return log.read_text("utf-8", "replace").partition("\n")[2]


def _lab_file(user_file: Path, lab: SimulatedLab, folder: Path) -> dict[str, Any]:
    """Returns a lab configuration for the fault test, with passwords from ``user_file``."""
    whole = yaml.safe_load(user_file.read_text("utf-8"))
    config = {key: value for key, value in whole["config"].items() if key in _COPIED}
    config |= yaml.safe_load(configuration.block(lab, PHONES))["config"]
    # The entry address names one machine, but the owner changes the first manager.
    del config["cloudlet:entryAddress"]
    config["cloudlet:lock"] = str(folder / "lock.yml")
    # The registry outlives a lab, with the versions of earlier campaigns.
    token = secrets.token_hex(3)
    config["cloudlet:stacks"] = {
        stack: {
            "file": str(Path(__file__).with_name("stack.yml")),
            "variables": {"PORT": str(port), "IMAGE": f"campaign/{stack}-{token}:1.0"},
        }
        for stack, port in PORTS.items()
    }
    switch_failover(config["cloudlet:stacks"][SAFE])
    return whole | {"config": config}


def switch_failover(stack: dict[str, Any]) -> bool:
    """Toggles failover in a stack's entry of the lab config. Returns whether it is now on."""
    if stack.pop("failover", False):
        del stack["failoverSize"]
        return False
    stack |= {"failover": True, "failoverSize": "400m"}
    return True
