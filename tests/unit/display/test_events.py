"""How Pulumi's events reach the display, and what the user sees if they do not."""

import sys

import pytest

from cloudlet import lifecycle
from cloudlet.display import running, screen
from tests.support import scripted_pulumi

pytestmark = pytest.mark.integration

PULUMI = """
import fcntl, json, os, sys, time
fault = os.environ["FAULT"]
path = sys.argv[-1].partition("--event-log=")[2]
# Pulumi asks for reading and writing. macOS gives /dev/fd/N no more access than N has.
if path.startswith("/dev/fd/") and not fcntl.fcntl(int(path[8:]), fcntl.F_GETFL) & os.O_RDWR:
    path = ""
if not path or fault in ("no events", "waits"):
    path = os.devnull
log = os.open(path, os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_APPEND)
error = {"diagnosticEvent": {"severity": "error", "message": "phone-1 does not answer"}}
lines = [json.dumps(it) for it in ({"preludeEvent": {}}, error, {"cancelEvent": {}})]
if fault == "damaged":
    lines[1] = lines[1][:20]
print("Refreshing (dev):", flush=True)
for line in lines[: 1 if fault == "end early" else None]:
    os.write(log, f"{line}\\n".encode())
print("Diagnostics:\\n    error: phone-1 does not answer", flush=True)
for _ in range(300 if fault == "waits" else 0):
    if os.path.exists("seen"):
        sys.exit(0)
    time.sleep(0.1)
sys.exit(1)
"""


@pytest.fixture
def refresh(tmp_path, monkeypatch):
    scripted_pulumi.install(tmp_path, monkeypatch, f"#!{sys.executable}{PULUMI}")
    (tmp_path / "tmp").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "tmp"))
    monkeypatch.setattr(running.printing, "is_live", lambda _: True)

    def run(fault):
        monkeypatch.setenv("FAULT", fault)
        return lifecycle.refresh("dev", before_up=False)

    return run


def test_events_arrive_under_the_rules_of_macos_and_leave_no_file(refresh, tmp_path, capsys):
    assert refresh("none") == 1
    printed = capsys.readouterr().out
    assert "error: phone-1 does not answer" in printed.splitlines()
    assert "Refreshing (dev)" not in printed
    assert not any((tmp_path / "tmp").iterdir())


@pytest.mark.parametrize("fault", ["no events", "end early", "damaged"])
def test_without_all_events_the_user_sees_pulumis_own_output(refresh, capsys, fault):
    assert refresh(fault) == 1
    assert "Diagnostics:\n    error: phone-1 does not answer\n" in capsys.readouterr().out


def test_without_events_the_output_appears_while_pulumi_still_runs(refresh, tmp_path, monkeypatch):
    monkeypatch.setattr(screen.Screen, "output", lambda *_: (tmp_path / "seen").touch())
    assert refresh("waits") == 0
