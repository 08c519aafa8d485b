"""Mistakes in a lab's file that Pulumi would ignore, or not explain."""

from __future__ import annotations

from pathlib import Path

import pytest

from cloudlet.toolchain import lab_yaml


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("config:\n  cloudlet:stacks: {}\nencryptionsalt: v1:abc:def\n", ""),
        (
            "config:\n  cloudlet:password: x\ncloudlet:stacks: {}\n",
            "Pulumi.dev.yaml: cloudlet:stacks must be under `config:`, two spaces to the right; "
            "Pulumi ignores it where it is",
        ),
    ],
)
def test_a_setting_beside_config_is_reported_instead_of_ignored(
    tmp_path: Path, text: str, told: str
) -> None:
    file = tmp_path / "Pulumi.dev.yaml"
    file.write_text(text)
    assert lab_yaml.mistake(file) == told
