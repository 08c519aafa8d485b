"""Runs a program against Pulumi's mocks and keeps what it registered."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from typing import Any

import pulumi
from pulumi.runtime import mocks

from components.mocks import HOST_KEY, Mocks
from components.mocks import MockedResource as Made
from components.pulumi_compat import without_source_positions

__all__ = ["ANSWERS", "HOST_KEY", "Made", "Recorder", "run"]

# Outputs by type that differ from those of the shipped mocks. A test may patch in more.
ANSWERS: dict[str, dict[str, Any]] = {
    "Volumes": {},
    "BuiltImage": {"reference": "10.0.0.1:5080/hello/web:1@sha256:1"},
}


class Recorder(Mocks):
    @property
    def made(self) -> list[Made]:
        return self.resources

    def outputs(self, resource: Made) -> dict[str, Any]:
        return super().outputs(resource) | ANSWERS.get(resource.type.rpartition(":")[2], {})

    def one(self, name: str) -> Made:
        (found,) = [item for item in self.made if item.name == name]
        return found

    def of(self, noun: str) -> list[Made]:
        """All of a kind, in order of their names: the order of registration varies."""
        found = [item for item in self.made if item.type.rpartition(":")[2] == noun]
        return sorted(found, key=lambda item: item.name)

    def text(self) -> str:
        """Everything that was registered, as one text to search."""
        return json.dumps([vars(item) for item in self.made], default=str)


def _ignore_refusal(loop, context):
    """Each output that waits for a refused resource carries the error, and asyncio would log them
    all at exit. ``run`` raises it once."""
    if not isinstance(context.get("exception"), pulumi.RunError):
        loop.default_exception_handler(context)


def run(program: Callable[[], Any], *, preview: bool = False) -> tuple[Recorder, Any]:
    """The recorder after ``program``, and what ``program`` returned."""
    recorder = Recorder()
    mocks.set_mocks(recorder, project="cloudlet", stack="test", preview=preview)
    asyncio.get_event_loop().set_exception_handler(_ignore_refusal)
    returned: list[Any] = []
    # Mocks never see them, and each would list all of pytest's frames.
    with without_source_positions():
        pulumi.runtime.test(lambda: returned.append(program()))()
    return recorder, returned[0]
