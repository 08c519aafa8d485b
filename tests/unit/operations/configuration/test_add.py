"""``add`` writes into the lab's file only what a preview takes."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from cloudlet.operations.configuration.add import add
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack

LAB = {
    "phones": {"phone-1": {"address": "10.0.0.1", "role": "manager"}},
    "ssh": {"user": "cloudlet", "privateKeyFile": "id"},
    "stacks": {"shop": {"file": "shop.yml"}},
}


@dataclass(frozen=True, kw_only=True)
class Recorded(PulumiStack):
    written: dict[str, str] = field(default_factory=dict)

    def configuration(self) -> dict[str, dict[str, Any]]:
        return {f"cloudlet:{key}": {"value": json.dumps(LAB[key]), "secret": False} for key in LAB}

    def set(self, path: str, value: str) -> None:
        self.written[path] = value


def run(stack: Recorded, root: Path, web: str, name: str = "", path: str = "My Notes") -> str:
    (root / "shop.yml").write_text("services: {web: {image: web, ports: ['80:80']}}")
    (root / "My Notes").mkdir()
    (root / "My Notes" / "Dockerfile").write_text("FROM busybox:1\n")
    (root / "My Notes" / "compose.yaml").write_text(f"services: {{web: {{{web}}}}}")
    lines: list[str] = []
    add(stack, [root / path], name, root, lines.append)
    return "\n".join(lines)


def test_a_folder_becomes_a_stack_and_its_translations_are_printed(tmp_path: Path) -> None:
    printed = run(stack := Recorded(name="dev"), tmp_path, "image: web, volumes: [./data:/d]")
    assert stack.written == {'cloudlet:stacks["my-notes"].compose': "My Notes"}
    assert "./data is my-notes_dir-data" in printed


def test_an_application_that_builds_gets_a_registry(tmp_path: Path) -> None:
    run(stack := Recorded(name="dev"), tmp_path, "build: .")
    assert stack.written["cloudlet:registry.phone"] == "phone-1"


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (["build: ., ports: ['80:80']"], "both publish port 80"),
        (["build: nowhere"], "services.web.build"),
        (["image: web", "shop"], "already has a different stack shop"),
        (["image: web", "a.b"], "cannot be a stack's name"),
        (["image: web", "", "."], "neither a file nor a folder with compose.yaml"),
    ],
)
def test_nothing_is_written_after_a_mistake(
    arguments: list[str], reason: str, tmp_path: Path
) -> None:
    stack = Recorded(name="dev")
    with pytest.raises(OperationError, match=reason):
        run(stack, tmp_path, *arguments)
    assert stack.written == {}
