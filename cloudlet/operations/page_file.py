"""Writes the web page of a lab into a file."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from pathlib import Path

from components.remote.ssh import PhoneError

from . import last_day, page, running, status
from .errors import OperationError
from .labs import Lab
from .status import Sight


def write(file: Path, lab: Lab, sight: Sight, notes: Sequence[str] = ()) -> None:
    """Writes the page in one step, because a browser may read the file at this moment.

    ``notes`` are lines about the lab, besides those about its phones.

    Raises:
        OperationError: there is no such folder, or it may not be written to.
    """
    answering = [
        host for host in lab.managers if not isinstance(sight.phones[host.name], PhoneError)
    ]
    text = page.html(
        page.Lab(
            name=lab.stack.name,
            phones=lab.configured.phones,
            sight=sight,
            running=running.running(answering),
            pages=lab.pages,
            notes=[
                *status.notes(lab.configured.phones, sight, lab.configured.registry_phone),
                *notes,
            ],
            at=datetime.now().astimezone(),
            graphs=last_day.graphs(lab, answering),
        )
    )
    fresh = file.with_name(f".{file.name}.new")
    try:
        fresh.write_text(text, encoding="utf-8")
        fresh.replace(file)
    except OSError as error:
        raise OperationError(f"{file} cannot be written: {error.strerror}") from None
