"""Mistakes in a lab's file that Pulumi would ignore, or not explain."""

from __future__ import annotations

from pathlib import Path

import pytest

from cloudlet.lab_file import lab_yaml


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


@pytest.mark.parametrize(
    ("content", "told"),
    [
        ("config: {}\n# Büro\n".encode("latin-1"), "line 2: is not UTF-8 text; save it as UTF-8"),
        (b'config:\n  key: "C:\\Users\\x"\n', "use single quotes"),
        (b"config:\n  key: *\n", "begins with * or & must be in quotes"),
        (b"config:\n  key: echo a: b\n", 'quote a value that contains ": "'),
    ],
)
def test_a_common_slip_gets_its_remedy(tmp_path: Path, content: bytes, told: str) -> None:
    file = tmp_path / "Pulumi.dev.yaml"
    file.write_bytes(content)
    assert told in lab_yaml.mistake(file)


def test_the_line_ends_of_an_old_mac_are_named(tmp_path: Path) -> None:
    file = tmp_path / "Pulumi.dev.yaml"
    file.write_bytes(b"config:\r  cloudlet:stacks: {}\r")
    assert "line ends of an old Mac" in lab_yaml.mistake(file)
