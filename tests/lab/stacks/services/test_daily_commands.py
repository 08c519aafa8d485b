"""`ps`, `exec`, `restart`, `logs`, `forward` and `secret` work on each kind of phone."""

from __future__ import annotations

import json
import os
import pty
import random
import re
import shlex
import shutil
import subprocess
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

from components import dial
from components.remote.ssh import Host
from tests.lab.support import daily_stack
from tests.lab.support.daily_stack import until_ctrl_c
from tests.lab.support.deployments import tasks_of
from tests.lab.support.harness import PHONES, ROOT, Lab, wait_for

pytestmark = pytest.mark.slow
# More than the buffers of SSH hold, with every byte value.
DATA = random.Random(0).randbytes(5_000_000)


@pytest.fixture(scope="module")
def notes(lab: Lab) -> Lab:
    return daily_stack.deploy(lab)


def piped(lab: Lab, *words: str, given: bytes = b"") -> subprocess.CompletedProcess[bytes]:
    options = {"cwd": ROOT, "env": lab.environment, "capture_output": True, "timeout": 120}
    return subprocess.run(lab.command(*words), input=given, check=False, **options)


def left_on_phones(lab: Lab, words: str) -> list[str]:
    listed = "cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\\0' ' '"
    return [phone for phone in PHONES if words in lab.on(phone, listed)]


def test_ps_lists_services_and_tasks_with_their_phones_and_needs_no_passphrase(notes: Lab) -> None:
    bare = notes.environment | {"PULUMI_CONFIG_PASSPHRASE": "wrong"}
    printed = subprocess.check_output(notes.command("ps"), cwd=ROOT, env=bare, text=True)
    assert [line.split()[:5] for line in printed.splitlines()[1:]] == [
        ["notes_clock", "2/2", "running", "phone-2", "-"],
        ["notes_pad", "1/1", "running", "phone-4", "-"],
        ["notes_setup", "1/1", "done", "-", "-"],
        ["notes_store", "1/1", "running", "phone-3", "-"],
        ["notes_web", "1/1", "running", "phone-1", "8000->8000"],
    ]
    (clock,) = json.loads(notes.operations("ps", "clock", "--json").ok().output)
    assert sorted(task["id"] for task in clock["tasks"]) == tasks_of(notes, "notes_clock")


@pytest.mark.parametrize("service", ["clock", "store", "pad"])
def test_exec_passes_data_errors_and_the_exit_code_unchanged(notes: Lab, service: str) -> None:
    done = piped(notes, "exec", service, "sh", "-c", "cat; echo 'a  b' >&2; exit 3", given=DATA)
    assert (done.returncode, done.stderr, done.stdout == DATA) == (3, b"a  b\n", True)


def test_exec_opens_a_shell_on_a_terminal(notes: Lab) -> None:
    ours, theirs = pty.openpty()
    ends = dict.fromkeys(("stdin", "stdout", "stderr"), theirs)
    with subprocess.Popen(
        notes.command("exec", "store"), cwd=ROOT, env=notes.environment, **ends
    ) as process:
        os.close(theirs)
        shown = b""
        while b"# " not in shown:
            shown += os.read(ours, 4096)
        os.write(ours, b"tty; exit 4\n")
        with suppress(OSError):
            while more := os.read(ours, 4096):
                shown += more
    os.close(ours)
    assert (process.returncode, b"/dev/pts/" in shown) == (4, True), shown


def test_logs_ends_after_the_lines_that_the_user_asks_for(notes: Lab) -> None:
    def lines(*words: str) -> list[str]:
        printed = notes.operations("logs", *words, "--no-follow").ok().output
        return [line.partition("| ")[2] for line in printed.splitlines()]

    assert lines("store", "--tail", "2") == ["8", "9"]
    assert len(lines("store", "--since", "1h")) == 9
    assert lines("store", "--since", "1s") == []
    assert {"web is up", "clock is up", "pad is up", "9"} <= set(lines("notes"))


def test_logs_follows_a_stack_and_leaves_nothing_on_the_phone(notes: Lab) -> None:
    with until_ctrl_c(notes, "logs", "notes") as lines:
        assert any("pad is up" in line for line in lines)
        notes.operations("exec", "pad", "sh", "-c", "echo later >/proc/1/fd/1").ok()
        assert any(line.startswith("notes_pad.") and "later" in line for line in lines)
        assert left_on_phones(notes, "service logs")
    assert wait_for(lambda: not left_on_phones(notes, "service logs"), 20)


def test_forward_reaches_an_unpublished_port_and_follows_a_new_task(notes: Lab) -> None:
    piped(notes, "exec", "store", "sh", "-c", "cat >/data/large", given=DATA).check_returncode()
    with until_ctrl_c(notes, "forward", "store", "7000") as lines:
        address = next(lines).split()[0]
        assert address.startswith("127.0.0.1:")

        def get(path: str = "") -> bytes:
            with urllib.request.urlopen(f"http://{address}/{path}", timeout=60) as answer:
                return answer.read()

        assert get("large") == DATA
        with ThreadPoolExecutor(15) as browsers:
            (first,) = set(browsers.map(get, [""] * 30))
        notes.operations("restart", "store").ok()
        assert get() != first
    assert wait_for(lambda: not left_on_phones(notes, "nc 127.0.0.1"), 20)


@pytest.mark.parametrize("service", ["clock", "pad"])
def test_forward_says_when_nothing_listens(notes: Lab, service: str) -> None:
    with until_ctrl_c(notes, "forward", service, "7001") as lines:
        with pytest.raises(ConnectionError):
            urllib.request.urlopen(f"http://{next(lines).split()[0]}/", timeout=30)
        assert re.match(rf"notes_{service} on phone-\d, port 7001: .*refused", next(lines))


def test_restart_replaces_only_the_named_tasks_and_the_next_up_keeps_them(notes: Lab) -> None:
    before, clocks = set(notes.tasks()), set(tasks_of(notes, "notes_clock"))
    notes.operations("restart", "clock").ok()
    assert before - set(notes.tasks()) == clocks
    assert len(tasks_of(notes, "notes_clock")) == 2
    assert "notes_setup" not in notes.operations("restart", "notes").ok().output
    after = notes.tasks()
    assert not before & set(after)
    notes.pulumi("refresh", "--yes", "--skip-preview").ok()
    notes.up().ok()
    assert notes.tasks() == after


@pytest.mark.parametrize("value", ["two\nlines $HOME 'é'", "0123", "true"])
def test_a_secret_comes_back_as_it_was_set_and_is_encrypted(notes: Lab, value: str) -> None:
    done = piped(notes, "secret", "set", "TOKEN", given=f"{value}\n".encode())
    assert done.returncode == 0, done.stderr
    assert notes.value("secrets")["TOKEN"].keys() == {"secure"}
    assert piped(notes, "secret", "get", "TOKEN").stdout.decode() == f"{value}\n"


def test_the_manuals_line_points_docker_at_the_lab(notes: Lab, tmp_path) -> None:
    """This ssh has the lab's key and knows the phone, as the user's own does."""
    (line,) = re.findall(
        r"^docker -H .*", (ROOT / "docs/guides/daily-commands.md").read_text(), re.MULTILINE
    )
    host = Host(
        name="phone-1",
        user=notes.value("ssh")["user"],
        key_file=str(ROOT / notes.value("ssh")["privateKeyFile"]),
        host_key=notes.outputs()["phones"]["phone-1"]["hostKey"],
        **notes.value("phones")["phone-1"]["ssh"],
    )
    options = dial.ssh_options(host.key_file, [host.host_key.split()[1]])
    own = shlex.join([shutil.which("ssh"), *(f"-o{option}" for option in options)])
    (tmp_path / "ssh").write_text(f'#!/bin/sh\nexec {own} "$@"\n')
    (tmp_path / "ssh").chmod(0o755)
    assert "@192.168.8.11" in line
    words = line.replace("192.168.8.11", f"{host.host}:{host.port}").split()
    path = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    assert "notes_web" in subprocess.check_output(words, env=os.environ | path, text=True)
