"""Formats the result of `status` as text for people, and as JSON for scripts."""

import json
import time
from collections.abc import Sequence
from dataclasses import asdict
from typing import Any

from cloudlet.operations.backup import backup_status
from cloudlet.operations.failover import standbys
from cloudlet.operations.history import verdict
from cloudlet.operations.plural import count_of
from cloudlet.operations.problems import Problem
from cloudlet.operations.services import ps
from cloudlet.terminal.printing import plain
from cloudlet.terminal.tables import table
from components.project.hints import hint
from components.project.selection import is_simulated
from components.remote.ssh import PhoneError, UnreachableError

from . import health, status_table
from .health import HealthReport


def headline(seen: HealthReport, problems: Sequence[Problem]) -> str:
    """Returns the line that says whether the lab is healthy."""
    name = seen.lab.stack.name
    if problems:
        return f"The lab {name} has {count_of(len(problems), 'problem')}:"
    services = len(seen.running.services) if seen.running else 0
    return (
        f"The lab {name} is healthy: {count_of(len(seen.lab.hosts), 'phone')}, "
        f"{count_of(services, 'service')}, {count_of(len(seen.pages), 'page')}."
    )


def _of_simulated_phones(seen: HealthReport) -> str:
    phones = seen.cluster.phones
    # Any other error is an answer of the phone, or a problem of this computer.
    if off := [name for name, answer in phones.items() if isinstance(answer, UnreachableError)]:
        return f"These phones are simulated: `{hint('on', phone=off[0])}` switches one on."
    return f"These phones are simulated: `{hint('off', phone=[*phones][-1])}` switches one off."


def text(seen: HealthReport, problems: Sequence[Problem], *, wide: bool = False) -> str:
    """Formats the output of `status`: headline, problems, tables of phones and backups, notes."""
    configured = seen.lab.configured
    notes = health.notes(seen)
    if is_simulated(seen.lab.stack.name):
        notes.append(_of_simulated_phones(seen))
    parts = [
        [headline(seen, problems), *(f"- {problem.message}" for problem in problems)],
        [plain(verdict.what_runs(seen.history))] if seen.history else [],
        table(
            [status_table.COLUMNS, *status_table.rows(configured.phones, seen.cluster)],
            optional=("address", "containers", "Docker", "temperature", "wifi signal"),
            wide=wide,
        ),
        [backup_status.report(seen.copied, time.time(), seen.unknown_copies)]
        if configured.backup
        else [],
        standbys.report(seen.protected),
        notes,
    ]
    return "\n\n".join("\n".join(lines) for lines in parts if lines)


def as_json(seen: HealthReport, problems: Sequence[Problem]) -> str:
    """Formats the JSON of docs/guides/monitoring.md. Scripts rely on it: only add new keys."""
    rows = status_table.rows(seen.lab.configured.phones, seen.cluster)
    return json.dumps(
        {
            "lab": seen.lab.stack.name,
            "well": not problems,
            "problems": [asdict(problem) for problem in problems],
            "deployed": seen.history and verdict.as_json(seen.history),
            "notes": health.notes(seen),
            "repairs": [
                {"at": at, "phone": phone, "reason": why} for at, phone, why in seen.repairs
            ],
            "phones": [_phone(seen, *row[:4]) for row in rows],
            "services": ps.records(seen.running, seen.recorded) if seen.running else None,
            "pages": [
                {"title": title, "address": seen.lab.pages[title], "answers": not fault}
                for title, fault in seen.pages.items()
            ],
            "copies": [
                {
                    "volume": copy.volume,
                    "phone": copy.phone,
                    "made": copy.made,
                    "places": copy.places,
                }
                for copy in seen.copied
            ],
            "protected": [
                dict(zip(standbys.KEYS, row, strict=True)) for row in standbys.rows(seen.protected)
            ],
        },
        indent=2,
    )


def _phone(seen: HealthReport, name: str, role: str, state: str, address: str) -> dict[str, Any]:
    answer = seen.cluster.phones[name]
    survey = None if isinstance(answer, PhoneError) else answer
    return {
        "name": name,
        "role": role,
        "state": state,
        "address": address,
        "answers": survey is not None,
        "dockerVersion": survey and (survey.docker.version or None),
        "containers": survey and survey.docker.containers,
        "memoryMB": survey and survey.memory_mb,
        "freeMemoryMB": survey and survey.free_memory_mb,
        "freeDiskMB": survey and survey.free_disk_mb,
        "batteryPercent": survey and survey.battery_percent,
        "batteryLimit": survey and survey.charge_limit and survey.charge_limit.enforced,
        "batteryCelsius": survey and survey.battery_celsius,
        "wifi": survey and survey.wifi and survey.wifi.ssid,
        "wifiSignalPercent": survey and survey.wifi and survey.wifi.signal,
        "pendingUpdates": survey and survey.packages and survey.packages.current_count,
    }
