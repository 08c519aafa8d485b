"""Installs the program that starts scheduled jobs on one manager."""

from collections.abc import Iterable
from typing import Any

import pulumi
from pulumi.dynamic import Resource

from components.remote import shell
from components.remote.ssh import COMMAND_TIMEOUT_SECONDS

from . import installed

SCRIPT = "scheduler.sh"


class _Props(installed.InstalledProps):
    zones: list[str]
    script: str  # its digest


class SchedulerProvider(installed.Installer):
    """Installs ``run_jobs.sh``, and the time zones of the lab's jobs."""

    script, installs = SCRIPT, "the scheduler for jobs"
    removes_with_arguments = True
    updates = ("phone", "zones", "script", *installed.INCOMPLETE)

    def digest(self) -> str:
        return shell.digest(shell.script(SCRIPT, _program()))

    def call(self, action: str, props: _Props, seconds: float = COMMAND_TIMEOUT_SECONDS) -> str:
        arguments = (action, props["phone"]["name"], *props["zones"])
        return installed.run(props, SCRIPT, *arguments, settings=_program(), seconds=seconds)


class Scheduler(Resource, module="cloudlet", name="Scheduler"):
    """Lets a manager start scheduled jobs while it leads. ``zones`` are the jobs' time zones."""

    def __init__(
        self,
        name: str,
        *,
        phone: pulumi.Input[dict[str, Any]],
        zones: Iterable[str],
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        provider = SchedulerProvider()
        props = {"phone": phone, "zones": sorted(zones), "script": provider.digest()}
        super().__init__(provider, name, props, opts)


def _program() -> dict[str, str]:
    return {"RUN_JOBS": shell.program("run_jobs.sh")}
