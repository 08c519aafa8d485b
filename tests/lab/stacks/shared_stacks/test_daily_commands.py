"""`ps`, `exec`, `restart`, `logs` and `forward` work on each kind of phone."""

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
import yaml

from components import dial
from components.remote.ssh import Host
from tests.support.lab import daily_stack
from tests.support.lab.daily_stack import until_ctrl_c
from tests.support.lab.deployments import tasks_of
from tests.support.lab.harness import ROOT, wait_for

pytestmark = pytest.mark.slow
# More than the buffers of SSH hold, with every byte value.
DATA = random.Random(0).randbytes(5_000_000)


@pytest.fixture(scope="class", autouse=True)
def notes(lab, own_stack):
    """The stack's name."""
    text = yaml.safe_dump({"services": daily_stack.SERVICES, "volumes": {"data": {}}})
    own_stack.write(text.replace("phone-4", "phone-1"))
    lab.up().ok()
    return own_stack.name


def piped(lab, *words, given=b""):
    options = {"cwd": ROOT, "env": lab.environment, "capture_output": True, "timeout": 120}
    return subprocess.run(lab.command(*words), input=given, check=False, **options)


def left_on_phones(lab, words):
    listed = "cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\\0' ' '"
    return [phone for phone in lab.phones if words in lab.on(phone, listed)]


class TestDailyCommands:
    def test_ps_lists_services_and_tasks_with_their_phones_and_needs_no_passphrase(
        self, lab, notes
    ):
        bare = lab.environment | {"PULUMI_CONFIG_PASSPHRASE": "wrong"}
        printed = subprocess.check_output(lab.command("ps"), cwd=ROOT, env=bare, text=True)
        assert [line.split()[:5] for line in printed.splitlines()[1:]] == [
            [f"{notes}_clock", "2/2", "running", "phone-2", "-"],
            [f"{notes}_pad", "1/1", "running", "phone-1", "-"],
            [f"{notes}_setup", "1/1", "done", "-", "-"],
            [f"{notes}_store", "1/1", "running", "phone-3", "-"],
            [f"{notes}_web", "1/1", "running", "phone-1", "8000->8000"],
        ]
        (clock,) = json.loads(lab.operations("ps", "clock", "--json").ok().output)
        assert sorted(task["id"] for task in clock["tasks"]) == tasks_of(lab, f"{notes}_clock")

    @pytest.mark.parametrize("service", ["clock", "store", "pad"])
    def test_exec_passes_data_errors_and_the_exit_code_unchanged(self, lab, service):
        done = piped(lab, "exec", service, "sh", "-c", "cat; echo 'a  b' >&2; exit 3", given=DATA)
        assert (done.returncode, done.stderr, done.stdout == DATA) == (3, b"a  b\n", True)

    def test_exec_opens_a_shell_on_a_terminal(self, lab):
        ours, theirs = pty.openpty()
        ends = dict.fromkeys(("stdin", "stdout", "stderr"), theirs)
        with subprocess.Popen(
            lab.command("exec", "store"), cwd=ROOT, env=lab.environment, **ends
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

    def test_logs_ends_after_the_lines_that_the_user_asks_for(self, lab, notes):
        def lines(*words: str) -> list[str]:
            printed = lab.operations("logs", *words, "--no-follow").ok().output
            return [line.partition("| ")[2] for line in printed.splitlines()]

        assert lines("store", "--tail", "2") == ["8", "9"]
        assert len(lines("store", "--since", "1h")) == 9
        assert lines("store", "--since", "1s") == []
        assert {"web is up", "clock is up", "pad is up", "9"} <= set(lines(notes))

    def test_logs_follows_a_stack_and_leaves_nothing_on_the_phone(self, lab, notes):
        with until_ctrl_c(lab, "logs", notes) as lines:
            assert any("pad is up" in line for line in lines)
            lab.operations("exec", "pad", "sh", "-c", "echo later >/proc/1/fd/1").ok()
            assert any(line.startswith(f"{notes}_pad.") and "later" in line for line in lines)
            assert left_on_phones(lab, "service logs")
        assert wait_for(lambda: not left_on_phones(lab, "service logs"), 20)

    def test_forward_reaches_an_unpublished_port_and_follows_a_new_task(self, lab):
        piped(lab, "exec", "store", "sh", "-c", "cat >/data/large", given=DATA).check_returncode()
        with until_ctrl_c(lab, "forward", "store", "7000") as lines:
            address = next(lines).split()[0]
            assert address.startswith("127.0.0.1:")

            def get(path: str = "") -> bytes:
                with urllib.request.urlopen(f"http://{address}/{path}", timeout=60) as answer:
                    return answer.read()

            assert get("large") == DATA
            with ThreadPoolExecutor(15) as browsers:
                (first,) = set(browsers.map(get, [""] * 30))
            lab.operations("restart", "store").ok()
            assert get() != first
        assert wait_for(lambda: not left_on_phones(lab, "nc 127.0.0.1"), 20)

    @pytest.mark.parametrize("service", ["clock", "pad"])
    def test_forward_says_when_nothing_listens(self, lab, notes, service):
        with until_ctrl_c(lab, "forward", service, "7001") as lines:
            with pytest.raises(ConnectionError):
                urllib.request.urlopen(f"http://{next(lines).split()[0]}/", timeout=30)
            assert re.match(rf"{notes}_{service} on phone-\d, port 7001: .*refused", next(lines))

    def test_restart_replaces_only_the_named_tasks_and_up_keeps_them(self, lab, notes):
        before, clocks = set(lab.tasks()), set(tasks_of(lab, f"{notes}_clock"))
        lab.operations("restart", "clock").ok()
        assert before - set(lab.tasks()) == clocks
        assert len(tasks_of(lab, f"{notes}_clock")) == 2
        assert f"{notes}_setup" not in lab.operations("restart", notes).ok().output
        after = lab.tasks()
        assert not before & set(after)
        lab.pulumi("up", "--yes", "--skip-preview", "--refresh").ok()
        assert lab.tasks() == after

    def test_the_manuals_line_points_docker_at_the_lab(self, lab, notes, tmp_path):
        """This ssh has the lab's key and knows the phone, as the user's own does."""
        (line,) = re.findall(
            r"^docker -H .*", (ROOT / "docs/guides/daily-commands.md").read_text(), re.MULTILINE
        )
        host = Host(
            name="phone-1",
            user=lab.value("ssh")["user"],
            key_file=str(ROOT / lab.value("ssh")["privateKeyFile"]),
            host_key=lab.outputs()["phones"]["phone-1"]["hostKey"],
            **lab.value("phones")["phone-1"]["ssh"],
        )
        options = dial.ssh_options(host.key_file, [host.host_key.split()[1]])
        own = shlex.join([shutil.which("ssh"), *(f"-o{option}" for option in options)])
        (tmp_path / "ssh").write_text(f'#!/bin/sh\nexec {own} "$@"\n')
        (tmp_path / "ssh").chmod(0o755)
        assert "@192.168.8.11" in line
        words = line.replace("192.168.8.11", f"{host.host}:{host.port}").split()
        path = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        assert f"{notes}_web" in subprocess.check_output(words, env=os.environ | path, text=True)
