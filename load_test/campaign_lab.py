"""Adds a test stack for fault injection to a simulated lab, and checks the lab's health."""

import os
import shutil
import signal
import socket
import sys
import time
from contextlib import redirect_stdout
from pathlib import Path
from subprocess import Popen

from cloudlet.operations.configuration import authority
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import configured
from cloudlet.operations.monitoring.page_problems import fault_of
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.simulator import commands as simulator
from cloudlet.simulator.faults import Faults
from components.base.polling import wait_until
from components.project.run_log import CONFIG_FILE

from .client import SECONDS, Database
from .faults import phones_outside

# `cloudlet up` would switch the simulated phones on.
_UP = "pulumi up --yes --skip-preview --non-interactive"


class CampaignLab:
    """A lab for fault injection. It edits a copy of Pulumi.<lab>.yaml, and refuses real phones."""

    def __init__(self, user_stack: PulumiStack, faults: Faults, folder: Path) -> None:
        if outside := phones_outside(faults.lab, configured(user_stack)):
            raise OperationError(
                f"{outside[0]} is not in the simulated lab {faults.lab.name}, and a campaign is "
                "not for real phones; add your stacks to the lab dev, and run it there"
            )
        self.faults, self.folder, self.database = faults, folder, Database(25432, "campaign")
        folder.mkdir(parents=True, exist_ok=True)
        self.stack = PulumiStack(
            name=user_stack.name, config_file=Path(shutil.copy(user_stack.file, folder))
        )
        self.stack.set("cloudlet:stacks.campaign.file", str(Path(__file__).parent / "campaign.yml"))
        self.stack.set("cloudlet:names.campaign", "campaign_web:80")
        with redirect_stdout(None):  # it asks the user to commit the file
            authority.ensure(self.stack)
        self.config = configured(self.stack)
        self.address = self.config.proxy_address

    def deploy(self) -> None:
        simulator.up(self.faults.lab, self.stack.file, len(self.config.phones))
        self.up(self.stack.file)
        for phone in self.config.phones:
            self.faults.bound_disk(phone)

    def up(self, file: Path) -> None:
        if self._start(_UP, "up.log", file).wait():
            raise OperationError(f"`up` failed; its output is in {self.folder / 'up.log'}")

    def kill_up(self) -> None:
        """Starts `up` with two changed services, and kills it during their rolling update."""
        self.stack.set("cloudlet:stacks.campaign.variables.VERSION", f"at-{time.time():.0f}")
        log = self.folder / "killed-up.log"
        up = self._start(_UP, log.name, group=True)
        wait_until(lambda: up.poll() is not None or b"-rollout updating" in log.read_bytes(), 90)
        if not wait_until(lambda: up.poll() is not None, 1):
            os.killpg(up.pid, signal.SIGKILL)
        up.wait()

    def visit(self) -> str:
        assert self.config.names is not None
        page = f"https://{self.config.names.host('campaign', self.stack.name)}"
        fault = fault_of(page, lambda port: socket.create_connection((self.address, port), SECONDS))
        return fault and f"a visit to {page} failed: {fault}"

    def problem(self) -> str:
        active = [
            phone.address for phone in self.config.phones.values() if phone.availability == "active"
        ]
        error = self.visit() or next(filter(None, map(self.database.write, active)), "")
        if error or not self._start("status --check", "status.log").wait():
            return error
        return f"status fails: {(self.folder / 'status.log').read_text('utf-8')}"

    def _start(self, words: str, log: str, file: Path | None = None, group: bool = False):
        command = [sys.executable, "-m", "cloudlet", *words.split(), "--stack", self.stack.name]
        variables = os.environ | {CONFIG_FILE: str(file or self.stack.file)}
        with (self.folder / log).open("w") as out:
            return Popen(command, env=variables, stdout=out, stderr=out, start_new_session=group)
