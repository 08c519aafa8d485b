"""The graphs that `make status HTML=` takes from the lab's own page."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from cloudlet.operations.monitoring import last_day
from cloudlet.operations.services.running import NOTHING
from components.remote.ssh import Host, PhoneError
from tests.support.operations_samples import lab

TABLE = '<table class="graphs"></table>'


def test_the_graphs_come_over_ssh_from_the_first_manager_that_has_them(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    answers = {"phone-1": PhoneError("off"), "phone-2": "not found", "phone-3": TABLE}
    asked: list[str] = []

    @contextmanager
    def connect(host: Host) -> Generator[SimpleNamespace]:
        answer = answers[host.name]
        if isinstance(answer, PhoneError):
            raise answer

        def run(command: str, seconds: float) -> SimpleNamespace:
            assert seconds < 60
            asked.append(command)
            return SimpleNamespace(stdout=answer)

        yield SimpleNamespace(run=run)

    monkeypatch.setattr(last_day, "connect", connect)
    made = lab(tmp_path, dict.fromkeys(answers, "manager"))
    assert last_day.graphs(made, NOTHING, made.managers) == ""
    assert asked == []
    made = replace(made, closed_pages={"The last day": {"service": "watch_page", "port": 8080}})
    assert last_day.graphs(made, NOTHING, made.managers) == TABLE
    assert "service.name=watch_page " in asked[-1]
    assert last_day.graphs(made, NOTHING, made.managers[:2]) == ""
