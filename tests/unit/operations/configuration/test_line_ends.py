"""Edits of files that git has checked out with Windows' line ends."""

import subprocess
from pathlib import Path

import pytest

from cloudlet.operations import pulumi_cli
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.images.versions.lock_file import LockFile
from tests.support.operations_samples import lab


@pytest.fixture
def stack(tmp_path, monkeypatch):
    file = tmp_path / "Pulumi.lab.yaml"

    def pulumi(words, **_):
        file = Path(words[words.index("--config-file") + 1])
        # Pulumi's YAML library reads CRLF after a comment as two line ends, and writes LF.
        text = file.read_bytes().replace(b"# mine\r", b"# mine\n").replace(b"\r", b"")
        if "old" in words:
            file.write_bytes(text.replace(b"  old: 1\n", b"").replace(b"02", b"2"))
        return subprocess.CompletedProcess(words, int("old" not in words), "", "")

    monkeypatch.setattr(pulumi_cli, "Launch", lambda words, _: words)
    monkeypatch.setattr(pulumi_cli.process, "capture", pulumi)
    return PulumiStack(name="lab", config_file=file)


@pytest.mark.parametrize("end", ["\r\n", "\n"])
@pytest.mark.parametrize("mode", [0o600, 0o666])
def test_an_edit_changes_only_its_own_line(stack, end, mode):
    stack.file.write_text("# mine\nconfig:\n  old: 1\n  kept: 02\n", newline=end)
    stack.file.chmod(mode)
    stack.unset("old")
    assert stack.file.read_bytes().decode() == f"# mine{end}config:{end}  kept: 02{end}"
    assert stack.file.stat().st_mode & 0o777 == mode


def test_a_failed_edit_leaves_the_file_as_it_was(stack):
    stack.file.write_bytes(mixed := b"a: 1\r\nb: 2\r\nc: 3\n")
    with pytest.raises(OperationError):
        stack.unset("missing")
    assert stack.file.read_bytes() == mixed


def test_the_lock_file_keeps_its_line_ends(tmp_path, monkeypatch):
    made, file = lab(tmp_path, {"phone-1": "manager"}), tmp_path / "lock.yml"
    monkeypatch.setattr(lock, "_path", lambda *_: file)
    file.write_bytes(b"{}\r\n")
    lock.save(made.stack, made.configured, LockFile())
    assert file.read_bytes().count(b"\r\n") == file.read_bytes().count(b"\n") > 1
