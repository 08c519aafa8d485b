"""Sends a test alert through the lab's Alertmanager, and checks that its destination takes it."""

import json
import re
import secrets
import shlex
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import RecordedLab
from cloudlet.operations.services import running, service_lookup
from cloudlet.terminal.printing import plain
from components.base.polling import Deadline, poll, wait_until
from components.project.hints import hint, set_secret
from components.remote.scripts import checked
from components.remote.ssh import Host, connect

# stacks/monitoring/alertmanager.sh routes this alert to a receiver of its own, whose counters no
# other alert changes.
_ALERT, _RECEIVER = "TestAlert", "cloudlet-test"
_COUNTER: Final = re.compile(
    rf'^alertmanager_notification_requests_(failed_)?total{{.*"{_RECEIVER}".*}} (\S+)$',
    re.MULTILINE,
)
_URL: Final = re.compile(r"\b[a-z]+://[^\s\"\\]+")
# The body of a refusal may quote the path without its server.
_BODY: Final = re.compile(r"(status code \d+):.*")
DELIVERY_TIMEOUT_SECONDS: Final = 60.0
# Alertmanager repeats a request at once, and a second one may succeed.
RETRY_SECONDS: Final = 5.0
# Prometheus repeats its alerts once a minute, and may just have started.
PROMETHEUS_TIMEOUT_SECONDS: Final = 150.0


@dataclass(frozen=True, kw_only=True)
class _Requests:
    delivered: float
    failed: float


@dataclass(frozen=True, kw_only=True)
class _Alertmanager:
    """A task of Alertmanager. It is asked from inside, because it publishes no port."""

    service: str
    host: Host
    container: str

    def ask(self, path: str, *options: str) -> str:
        wget = ["wget", "-q", "-T", "10", "-O", "-", *options, f"http://127.0.0.1:9093/{path}"]
        return self._run(shlex.join(["docker", "exec", self.container, *wget]))

    def requests(self) -> _Requests | None:
        """Counts the test receiver's requests; None if it has no such receiver."""
        counters = _COUNTER.findall(self.ask("metrics"))
        total = sum(float(count) for is_failed, count in counters if not is_failed)
        failed = sum(float(count) for is_failed, count in counters if is_failed)
        return _Requests(delivered=total - failed, failed=failed) if counters else None

    def last_error(self) -> str:
        """Returns why the last test has failed, without URLs, whose paths are secret."""
        log = self._run(f"docker logs --tail 200 {shlex.quote(self.container)} 2>&1")
        errors = re.findall(rf'^(?=.*{_RECEIVER}).*\berr="((?:[^"\\]|\\.)*)"', log, re.MULTILINE)
        error = _BODY.sub(r"\1", errors[-1]) if errors else ""
        return plain(_URL.sub("<address>", error).replace('\\"', '"'))

    def _run(self, line: str) -> str:
        with connect(self.host) as session:
            return checked(session, session.run(line))


def send(lab: RecordedLab, echo: Callable[[str], None]) -> None:
    """Sends one alert to the destination of all alerts.

    Raises:
        OperationError: the lab has no monitoring, or an alert would not arrive.
    """
    alertmanager, before = _find(lab)
    alert = {
        "labels": {
            "alertname": _ALERT,
            "severity": "info",
            "service": alertmanager.service,
            # Alertmanager would take a second test for a repetition, and drop it.
            "test": secrets.token_hex(4),
        },
        "annotations": {"summary": f"This is a test. The lab {lab.stack.name} can send alerts."},
    }
    as_json = ("--header", "Content-Type: application/json")
    alertmanager.ask("api/v2/alerts", *as_json, "--post-data", json.dumps([alert]))
    if not _is_delivered(alertmanager, before):
        reason = alertmanager.last_error() or "its destination does not answer"
        raise OperationError(
            f"the lab could not send the test alert: {reason}. Check that the phones reach the "
            f"destination. To correct it, run `{set_secret('ALERTS_TO')}` and `{hint('up')}`"
        )
    echo("The destination has accepted the test alert.")
    _await_prometheus(alertmanager, echo)


def _await_prometheus(alertmanager: _Alertmanager, echo: Callable[[str], None]) -> None:
    def is_heard() -> bool:
        return '"LabLives"' in alertmanager.ask("api/v2/alerts")

    if is_heard():
        return
    echo(f"Waiting up to {PROMETHEUS_TIMEOUT_SECONDS:.0f} s for Prometheus, which raises alerts.")
    if not wait_until(is_heard, PROMETHEUS_TIMEOUT_SECONDS, every=3):
        raise OperationError(
            f"{alertmanager.service} hears nothing from Prometheus, so you get no real alert; "
            f"`{hint('status')}` shows whether Prometheus runs"
        )
    echo("Prometheus is connected.")


def _find(lab: RecordedLab) -> tuple[_Alertmanager, _Requests]:
    _, snapshot = running.ask_manager(lab.managers)
    services = [service for service in snapshot.services if service.name.endswith("_alertmanager")]
    if not services:
        raise OperationError(
            "the lab sends no alerts, because it does not run stacks/monitoring.yml; add that "
            f"stack, and run `{set_secret('ALERTS_TO')}` and `{hint('up')}`"
        )
    for service in services:
        task = service_lookup.task(service, snapshot, lab.hosts)
        host = lab.hosts[snapshot.phone_of(task)]
        found = _Alertmanager(service=service.name, host=host, container=task.container)
        if counted := found.requests():
            return found, counted
    raise OperationError(
        f"{services[0].name} has no route for a test alert; deploy this release's "
        f"stacks/monitoring/alertmanager.sh with `{hint('up')}`"
    )


def _is_delivered(alertmanager: _Alertmanager, before: _Requests) -> bool:
    retries = Deadline(RETRY_SECONDS)
    for _ in poll(DELIVERY_TIMEOUT_SECONDS, every=1.0):
        now = alertmanager.requests() or before
        if now.delivered > before.delivered:
            return True
        if now.failed > before.failed and retries.expired:
            break
    return False
