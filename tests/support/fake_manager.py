"""A manager that answers from memory, for the resources beside a stack's services."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import pytest

from components.images import image
from components.remote.engine_api import EngineError
from components.stacks import external
from components.stacks.rollouts import rollout

ACCESS = {"managers": [], "swarm_id": "s"}


class Manager:
    """Answers by path; what is sent is kept in ``sent``."""

    phone = "phone-1"

    def __init__(self, **answers: Any) -> None:
        self.answers = {"/" + path.replace("__", "/"): answer for path, answer in answers.items()}
        self.sent: list[tuple[str, Any, dict[str, Any]]] = []
        self.headers: list[dict[str, str]] = []
        self.log = b""

    def get(self, path: str, **_query: Any) -> Any:
        answer = self.answers.get(path)
        if answer is None:
            raise EngineError(self.phone, 404, f"no such thing: {path}")
        return answer(self) if callable(answer) else answer

    def post(self, path: str, body: Any = None, **query: Any) -> None:
        self.sent.append((path, body, query))

    def request(
        self,
        method: str,
        path: str,
        query: Any,
        body: Any = None,
        headers: Mapping[str, str] | None = None,
    ) -> bytes:
        """What is posted is kept; else a service's log, or an answer. ``headers`` are kept."""
        if path.endswith("/logs"):
            return b"\1\0\0\0" + len(self.log).to_bytes(4, "big") + self.log
        self.headers.append(dict(headers or {}))
        if method == "POST":
            self.sent.append((path, body, query))
            return b'{"ID": "made"}'
        return json.dumps(self.get(path)).encode()


def talking(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[Manager], Manager]]:
    """For a fixture: the resources speak to the manager that is given to what this yields."""

    def use(manager: Manager) -> Manager:
        @contextmanager
        def manager_of(_props: Any) -> Iterator[Manager]:
            yield manager

        for module in (external, image, rollout):
            monkeypatch.setattr(module, "manager_of", manager_of)
        return manager

    yield use
