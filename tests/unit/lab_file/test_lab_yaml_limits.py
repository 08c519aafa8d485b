"""A lab's file that no program could read to its end."""

from __future__ import annotations

from pathlib import Path

import pytest

from cloudlet.lab_file.lab_yaml import mistake

pytestmark = pytest.mark.integration


LAUGHS = "a0: &a0 [x]\n" + "".join(
    f"a{n + 1}: &a{n + 1} [{', '.join([f'*a{n}'] * 9)}]\n" for n in range(9)
)
FILES = {
    "an anchor contains itself": b"config:\n  cloudlet:wifi: &w {static: *w}\n",
    "nested": b"config: " + b"[" * 1000 + b"]" * 1000,
    "nested more than": b"config: " + b"[" * 150 + b"]" * 150,
    "counting what aliases repeat": LAUGHS.encode(),
    "save it as UTF-8": "config: {}\n".encode("utf-16"),
}


@pytest.mark.parametrize("reason", FILES)
def test_a_file_with_a_yaml_mistake_gets_one_line_with_the_reason(
    reason: str, tmp_path: Path
) -> None:
    file = tmp_path / "Pulumi.school.yaml"
    file.write_bytes(FILES[reason])
    (line,) = mistake(file).splitlines()
    assert line.startswith("Pulumi.school.yaml: ")
    assert reason in line
