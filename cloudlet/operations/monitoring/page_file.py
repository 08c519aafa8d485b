"""Writes a lab's status page into a file."""

from collections.abc import Sequence
from datetime import datetime
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.problems import Problem
from cloudlet.operations.services.running import NOTHING
from components.base import atomic_file

from . import health, health_report, last_day, page


def write(file: Path, seen: health.HealthReport, problems: Sequence[Problem]) -> None:
    """Writes the HTML status page atomically, because a browser may read it at any moment.

    Raises:
        OperationError: the folder is missing or not writable.
    """
    lab, cluster = seen.lab, seen.cluster
    answering = [host for host in lab.managers if host.name in cluster.surveys]
    text = page.html(
        page.PageData(
            name=lab.stack.name,
            phones=lab.configured.phones,
            cluster=cluster,
            running=seen.running,
            pages=lab.pages,
            headline=health_report.headline(seen, problems),
            problems=[problem.message for problem in problems],
            notes=health.notes(seen),
            at=datetime.now().astimezone(),
            graphs=last_day.graphs(lab, seen.running or NOTHING, answering),
        )
    )
    try:
        atomic_file.write(file, text)
    except OSError as error:
        raise OperationError(f"{file} cannot be written: {error.strerror}") from None
