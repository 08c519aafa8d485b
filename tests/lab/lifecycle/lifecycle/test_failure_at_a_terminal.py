"""The real Pulumi's events reach the live display. This needs no Docker, so Macs run it, too."""

import os
import pty
import socket
import subprocess

import pytest

from tests.support.lab import own_name
from tests.support.lab.harness import ROOT, Lab
from tests.support.lab.terminal import Terminal


@pytest.mark.ci
def test_a_failed_up_ends_with_its_cause(tmp_path):
    lab, key = Lab(tmp_path, phones=1), tmp_path / "key"
    own_name.give(lab, "off")
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    with socket.create_server(("127.0.0.1", 0)) as closed:
        ssh = {"host": "127.0.0.1", "port": closed.getsockname()[1]}
    lab.configure(stacks={})
    phone = lab.value("phones")["phone-1"] | {"ssh": ssh}
    lab.configure(
        phones={"phone-1": phone}, ssh={"user": "cloudlet", "privateKeyFile": str(key)}, stacks={}
    )
    variables = lab.environment | {"CI": "", "TERM": "xterm", "COLUMNS": "80", "LINES": "24"}
    ours, theirs = pty.openpty()
    streams = {"stdin": subprocess.DEVNULL, "stdout": theirs, "stderr": theirs}
    with subprocess.Popen(lab.command("up"), cwd=ROOT, env=variables, **streams) as process:
        os.close(theirs)
        terminal = Terminal(ours)
        terminal.until_the_end()
    os.close(ours)
    assert process.returncode
    assert "phone-1 does not answer" in terminal.screen.rpartition("up off")[2], terminal.screen
    assert "Updating (off)" not in terminal.screen
