"""Collects the sections of a bug report. A failure in one section does not affect the others."""

import os
import platform
import re
import shutil
import subprocess
import traceback
from collections.abc import Callable, Iterable, Iterator
from dataclasses import asdict, replace
from datetime import UTC, datetime
from functools import cache, cached_property, partial
from importlib import metadata
from pathlib import Path

from cloudlet import version
from cloudlet.lab_file import lab_files
from cloudlet.operations.labs import open_without_secrets
from cloudlet.operations.monitoring import health, health_report
from cloudlet.operations.plain_file import NAMESPACE
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.program import stack_files
from cloudlet.pulumi_run.environment import pulumi_environment
from components import config
from components.base.errors import CloudletError
from components.base.redaction import WIFI
from components.compose import secret_marks
from components.project import run_log
from components.project.layout import current_layout
from components.remote import shell
from components.remote.logins import connect
from components.remote.parallel import gather
from components.remote.ssh import Host, PhoneError

from . import self_test

TIMEOUT_SECONDS = 45.0
ERROR_LINES = 300
DEBUG_LINES = 1000
_PACKAGES = ("pulumi", "pulumi-command", "pulumi-docker", "paramiko")
_VARIABLES = re.compile(r"^(CLOUDLET|DOCKER|PULUMI)_|_proxy$", re.IGNORECASE)


class BugReport:
    """A bug report for one lab. Collecting it changes nothing on the phones, apart from the
    optional self-test's temporary changes."""

    def __init__(self, stack: PulumiStack) -> None:
        self._stack = stack
        self._decrypted = cache(stack.decrypted)
        self._log = run_log.Log(stack.name, self._decrypted, stack.file)
        self._wifis: set[str] = set()

    def text(self, *, with_self_test: bool) -> str:
        """Returns the whole report, with secrets redacted."""
        # Read the logs first, before this command's own lines displace those of the failed run.
        errors, steps = _tail(self._log.errors, ERROR_LINES), _tail(self._log.debug, DEBUG_LINES)
        sections: dict[str, Callable[[], Iterable[str]]] = {
            "Last errors and runs": lambda: errors or ["none"],
            "Versions": _versions,
            "The lab now": self._status,
            "Phones": self._phones,
            **({"Self-test": self._self_test} if with_self_test else {}),
            "Debug log": lambda: steps or ["none"],
        }
        parts = [f"# Report of the lab {self._stack.name}, {datetime.now(UTC):%F %T} UTC"]
        parts += [
            "\n".join([f"## {title}", *_lines(section)]) for title, section in sections.items()
        ]
        self._log.knows_secrets()
        redact = self._log.redactor()
        redact.hide(self._wifis, WIFI)
        redact.hide(self._stack_secrets or ())
        return redact("\n\n".join(parts)).replace(f"{Path.home()}/", "~/") + "\n"

    @cached_property
    def _stack_secrets(self) -> set[str] | None:
        """The secrets from env files and secret files; None if some secret is not known."""
        if (values := self._decrypted()) is None:
            return None
        settings = {
            key.removeprefix(NAMESPACE): values[key] for key in values if key.startswith(NAMESPACE)
        }
        try:
            lab = config.load(settings, root=ROOT, name=self._stack.name)
            builds = lab.registry is not None
            specs = [
                stack_files.load(lab, stack, ROOT, builds=builds) for stack in lab.stacks.values()
            ]
        except Exception:  # noqa: BLE001  the bug to report may be in the loader
            return None
        return {value for spec in specs for value in secret_marks.searchable(spec)}

    @cached_property
    def _seen(self) -> health.HealthReport:
        lab_files.check(self._stack.name)
        seen = health.collect(open_without_secrets(self._stack))
        # A phone may still be on its owner's wifi, which the lab's config file does not name.
        self._wifis = {survey.wifi.ssid for survey in seen.cluster.surveys.values() if survey.wifi}
        return seen

    def _status(self) -> Iterator[str]:
        problems = health.problems(self._seen)
        if self._stack_secrets is None:
            # These messages quote services, which may print their secrets.
            problems = [
                replace(problem, message=f"{problem.subject}: {problem.kind} {run_log.WITHHELD}")
                if problem.kind.startswith("service-")
                else problem
                for problem in problems
            ]
        yield health_report.text(self._seen, problems)
        lab = self._seen.lab.configured
        yield f"\nrouting: {lab.routing}; stacks: {', '.join(lab.stacks) or 'none'}"
        yield from (f"{key}: {getattr(lab, key)}" for key in ("engine", "battery", "swarm"))

    def _phones(self) -> Iterator[str]:
        seen = self._seen
        tasks = ("facts", "log") if self._log.knows_secrets() else ("facts",)
        jobs = {
            name: partial(_details, seen.lab.hosts[name], tasks) for name in seen.cluster.surveys
        }
        details = gather(jobs, TIMEOUT_SECONDS)
        for name, survey in seen.cluster.phones.items():
            yield f"\n### {name}"
            if isinstance(survey, PhoneError):
                yield str(survey)
                continue
            # The owner's daemon.json may have the login of a proxy.
            known = asdict(replace(survey, docker=replace(survey.docker, daemon_json="")))
            yield from (f"{key}: {value}" for key, value in (known.pop("facts") | known).items())
            yield str(details.get(name, f"no details within {TIMEOUT_SECONDS:.0f} s"))

    def _self_test(self) -> Iterator[str]:
        hosts = [
            self._seen.lab.hosts[name]
            for name, survey in self._seen.cluster.surveys.items()
            if survey.docker.state == "running"
        ]
        return self_test.run(self._seen.lab, hosts)


def _lines(section: Callable[[], Iterable[str]]) -> Iterator[str]:
    try:
        yield from section()
    except CloudletError as error:
        yield str(error)
    except Exception:  # noqa: BLE001  the bug may be in the code that collects this section
        yield traceback.format_exc()


def _tail(file: Path, lines: int) -> list[str]:
    return file.read_text("utf-8", "replace").splitlines()[-lines:] if file.is_file() else []


def _details(host: Host, tasks: Iterable[str]) -> str:
    printed: list[str] = []
    with connect(host) as session:
        for task in tasks:
            line = f"{shell.command(task, root=True)} || {shell.command(task)}"
            printed.append(session.run(line, shell.script("report.sh"), TIMEOUT_SECONDS).stdout)
    return "Docker's last warnings:\n".join(printed).strip()


def _versions() -> Iterator[str]:
    layout = current_layout()
    yield f"cloudlet: {version.describe()}"
    yield f"computer: {platform.platform()}, Python {platform.python_version()}"
    yield f"packages: {', '.join(f'{name} {metadata.version(name)}' for name in _PACKAGES)}"
    yield f"ssh: {_output_of('ssh', '-V')}"
    yield f"variables that are set: {', '.join(sorted(filter(_VARIABLES.search, os.environ)))}"
    environment = pulumi_environment(layout)
    if not layout.report.is_file() or not shutil.which("pulumi", path=environment["PATH"]):
        yield "Pulumi is not installed."
        return
    yield f"pulumi: {_output_of('pulumi', 'version', environment=environment)}"
    installed = layout.report.read_text("utf-8")
    yield installed if "Stand-ins" in installed else f"{installed}\nAll plugins are official."


def _output_of(*command: str, environment: dict[str, str] | None = None) -> str:
    try:
        done = subprocess.run(
            command,
            env=environment,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_SECONDS,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    return (done.stdout or done.stderr).strip()
