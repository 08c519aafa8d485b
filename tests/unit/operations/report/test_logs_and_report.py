"""What reaches the logs, and what a report still has if little works."""

import base64
import shutil
import socket
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest

from cloudlet import cli
from cloudlet.cli import prepare
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run.event_log import EventLog
from cloudlet.pulumi_run.events import parse
from components import pulumi_compat
from components.dynamic import Provider
from components.project import run_log
from components.remote import shell
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError

ROOT = Path(__file__).parents[4]


@pytest.fixture
def file(tmp_path, monkeypatch):
    made = Path(shutil.copy(ROOT / "Pulumi.dev.yaml", tmp_path))
    monkeypatch.setenv(run_log.CONFIG_FILE, str(made))
    monkeypatch.setattr(PulumiStack, "decrypted", lambda _: {"cloudlet:password": "hunter-22"})
    return made


@pytest.fixture
def log(file):
    made = run_log.Log("dev", PulumiStack(name="dev").decrypted)
    run_log.start(made)
    return made


def step(kind, name, op="create"):
    metadata = {"urn": f"urn::{name}", "op": op, "type": "a:b:C", "new": {"custom": True}}
    return {kind: {"metadata": metadata}}


def error(text):
    return {"diagnosticEvent": {"severity": "error", "urn": "urn::web", "message": text}}


def record(command, events):
    with closing(EventLog(command)) as event_log:
        for event in events:
            event_log.take(parse(event))


def test_without_the_switch_only_errors_and_unfinished_steps_are_logged(log):
    events = [step("resourcePreEvent", name) for name in ("done", "hangs")]
    events += [step("resOutputsEvent", "done"), error("<{%reset%}>no hunter-22\nhere\n")]
    record("pulumi up", events)
    assert [line.rpartition("]  ")[2] for line in log.errors.read_text().splitlines()] == [
        "web  error: no [secret]",
        "    here",
        "hangs  create a:b:C  0 s  did not end",
    ]
    assert not log.debug.exists()
    assert log.errors.stat().st_mode & 0o077 == 0


@pytest.mark.parametrize("result", ["same", "update", "delete"])
def test_a_refresh_that_ends_under_its_result_has_ended(log, result):
    events = [step("resourcePreEvent", name, "refresh") for name in ("done", "hangs")]
    record("pulumi refresh", [*events, step("resOutputsEvent", "done", result)])
    (line,) = log.errors.read_text().splitlines()
    assert line.endswith("hangs  refresh a:b:C  0 s  did not end")


def test_a_providers_error_shows_no_encoded_secret_on_the_terminal(log, monkeypatch):
    secret = b"hunter-22"
    encoded = [base64.b64encode(secret).decode(), secret.hex()]
    # People need these, although a report leaves them out.
    rest = f"wifi 'attic' 02:00:00:00:00:01 AAAAC{'3' * 60}"

    class Failing(Provider):
        def read(self, _id, props):
            raise PhoneError(f"its log: {' '.join(encoded)} {rest}")

    shown = []
    monkeypatch.setattr(pulumi_compat, "set_error_text", list.append)
    monkeypatch.setattr(pulumi_compat, "current_call", lambda: (shown, None))
    with pytest.raises(PhoneError):
        Failing().read("id", {})
    assert shown == [f"its log: [secret] [secret] {rest}"]


def test_the_debug_log_has_a_repeated_question_only_if_its_result_changes(log, monkeypatch):
    monkeypatch.setenv(run_log.DEBUG, "1")
    monkeypatch.setattr(run_log, "time", SimpleNamespace(monotonic=lambda: clock[0]))
    clock = [0.0]
    engine = Engine(SimpleNamespace(host=SimpleNamespace(name="phone-1")))

    def ask(method, status=200, seconds=0.0):
        def answer():
            clock[0] += seconds
            return SimpleNamespace(status=status, read=lambda: b"", headers={})

        engine._http = SimpleNamespace(request=lambda *_, **__: None, getresponse=answer)
        engine._send(method, "/tasks", None, {})

    for _ in range(50):
        ask("GET")
    ask("GET", seconds=3)
    ask("GET", status=204)
    ask("POST")
    assert [line.partition("phone-1  ")[2] for line in log.debug.read_text().splitlines()] == [
        "GET /tasks  0.000 s  HTTP 200",
        "GET /tasks  3.000 s  HTTP 200",
        "GET /tasks  0.000 s  HTTP 204",
        "POST /tasks  started",
        "POST /tasks  0.000 s  HTTP 200",
    ]


def test_foreign_text_is_left_out_if_the_secrets_cannot_be_decrypted(file):
    run_log.start(log := run_log.Log("dev", lambda: None))
    record("pulumi up", [error("hunter-22")])
    assert log.errors.read_text().endswith(f"web  error: {run_log.WITHHELD}\n")


def test_the_log_hides_the_environments_secrets_but_not_a_switchs_value(log, monkeypatch):
    monkeypatch.setenv("CLOUDLET_MADE_UP_SECRETS", "1")
    monkeypatch.setenv("CLOUDLET_BACKUP_PASSPHRASE", "drawer")
    run_log.write("web", "1 task, 1.8 s, drawer", always=True)
    assert log.errors.read_text().endswith("web  1 task, 1.8 s, [secret]\n")


def test_a_full_log_keeps_its_newest_lines(log, monkeypatch):
    monkeypatch.setattr(run_log, "MAX_BYTES", 1000)
    for number in range(100):
        run_log.write("line", str(number), always=True)
    assert log.errors.stat().st_size < 1100
    assert log.errors.read_text().endswith("line  99\n")


def test_a_log_that_cannot_be_written_fails_nothing(log):
    log.errors.parents[1].touch()
    run_log.write("phone-1", "text", always=True)
    assert not log.errors.exists()


def test_a_script_is_named_without_its_values():
    text = shell.script("wifi.sh", {"WIFI_PASSWORD": "hunter-22"})
    assert shell.describe(shell.command("watch", "Attic", root=True), text) == "wifi.sh watch"
    assert shell.describe(shell.command("Attic"), text) == "wifi.sh"
    assert shell.describe(shell.command_for_data(shell.script("volume.sh"), "x")) == "volume.sh"


@pytest.mark.parametrize("words", [["--debug", "ps"], ["ps", "--debug"], ["ps"]])
def test_an_unexpected_error_is_logged_and_names_the_switch(log, monkeypatch, words):
    monkeypatch.setattr(prepare, "reach", lambda _name, **_: int("hunter" + "-22"))
    with pytest.raises(ValueError, match="invalid literal") as caught:
        cli.main(words)
    (note,) = caught.value.__notes__
    assert "`make report`" in note
    assert ("DEBUG=1" in note) != ("--debug" in words)
    assert log.debug.exists() == ("--debug" in words)
    assert "cloudlet ps  error: ValueError: " in log.errors.read_text()
    assert "hunter-22" not in log.errors.read_text()


def test_a_providers_crash_is_logged_with_its_place(log):
    class Broken(Provider):
        def read(self, _id, props):
            return props["missing"]

    with pytest.raises(KeyError):
        Broken().read("id", {})
    assert 'return props["missing"]' in log.errors.read_text()


def report(file):
    written = file.with_name("report.txt")
    assert cli.main(["report", "--file", str(written)]) == 0
    return written.read_text()


@pytest.mark.integration
def test_a_report_survives_a_fault_in_its_own_code(file, monkeypatch):
    monkeypatch.setattr("cloudlet.lab_file.lab_files.check", lambda _: socket.no_such_name)
    text = report(file)
    assert "AttributeError: module 'socket'" in text
    assert "packages: pulumi 3." in text


@pytest.mark.integration
def test_a_report_names_a_mistake_in_the_labs_file(file, monkeypatch):
    monkeypatch.delenv(run_log.CONFIG_FILE)
    shutil.copy(ROOT / "Pulumi.yaml", file.parent)
    monkeypatch.chdir(file.parent)
    file.write_text("config:\n  cloudlet:phones: {\n")
    assert "Pulumi.dev.yaml" in report(file).partition("## The lab now")[2]


def test_a_report_overwrites_no_other_file(file, capsys):
    assert cli.main(["report", "--file", str(file)]) == 1
    assert "exists and is no report" in capsys.readouterr().err


@pytest.mark.parametrize("at", range(4))
def test_debug_may_stand_anywhere_around_a_subcommand(log, capsys, at):
    words = ["secret", "get", "a b"]
    assert cli.main([*words[:at], "--debug", *words[at:]]) == 1
    assert "a secret's name has" in capsys.readouterr().err
    assert log.debug.exists()
