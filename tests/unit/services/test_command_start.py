"""A command gets its variables unchanged, and no command line has their values."""

import os
import shlex
import subprocess

import pytest

from components.remote import shell
from components.services import command_start
from tests.support.needed_programs import needed

pytestmark = pytest.mark.integration
VALUES = {"KEY": "s3cret\n'$HOME'\r\n", "HOME": " s3cret Ё `id` \\", "EMPTY": "", "END": "END"}
# As Docker's client does, this prints the env file's lines, and its own value for each --env.
DOCKER = """#!/bin/sh
case "$* $HOME" in *s3cret*) exit 9 ;; esac
for word; do
    case $word in
    --env-file=*) tr '\\n' '\\0' <"${word#*=}" ;;
    --env=*) printf %s= "${word#*=}"; printenv -0 "${word#*=}" ;;
    esac
done
cat
"""


def pairs(values):
    return {f"{name}={value}".encode() for name, value in values.items()}


def test_the_waiting_process_becomes_the_command_and_reads_the_holders_input(tmp_path, monkeypatch):
    busybox, values = [needed("busybox")], VALUES | {"a.b": "c"}
    monkeypatch.setattr(command_start, "START_FILE", str(start := tmp_path / "start"))
    words = ["/bin/cat", "/proc/self/environ", "-", "/proc/self/stat"]
    start.write_text(command_start.start_text(busybox, words, values, ["own.name=kept", "a.b=old"]))
    waiting = [*busybox, "sh", "-c", command_start.waiting_text(30, terminal=False)]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with (
        subprocess.Popen([*busybox, "sleep", "30"], stdin=subprocess.PIPE) as holder,
        subprocess.Popen(waiting, env={"own.name": "kept"}, **pipes) as first,
    ):
        holder.stdin.write(b"input:")
        holder.stdin.close()
        *variables, rest = first.communicate(f"{holder.pid}\n".encode())[0].split(b"\0")
        holder.kill()
    assert pairs(values | {"own.name": "kept"}) <= {*variables}
    assert rest.startswith(f"input:{first.pid} (cat)".encode())
    assert not start.exists()


def test_a_variable_with_a_dot_in_its_name_is_on_no_command_line(tmp_path, monkeypatch):
    monkeypatch.setattr(command_start, "START_FILE", str(tmp_path / "start"))
    (spy := tmp_path / "busybox").write_text(f'#!/bin/sh\necho "$@" >>{tmp_path}/lines\n')
    spy.chmod(0o755)
    # `env` would take this program for a further variable.
    (program := tmp_path / "a=b").symlink_to("/bin/cat")
    given, own = {"db.password": VALUES["KEY"], "1st-key": ""}, {"own.password": VALUES["HOME"]}
    text = command_start.start_text(
        [str(spy)], [str(program), "/proc/self/environ"], given, [*map("=".join, own.items())]
    )
    printed = subprocess.check_output([needed("busybox"), "sh"], input=text.encode())
    assert "s3cret" not in (tmp_path / "lines").read_text()
    assert pairs(given | own) <= {*printed.split(b"\0")}


@pytest.mark.parametrize("terminal", [True, False])
def test_no_command_starts_without_a_client(tmp_path, monkeypatch, terminal):
    monkeypatch.setattr(command_start, "START_FILE", str(start := tmp_path / "start"))
    start.write_text("echo started")
    waiting = [needed("busybox"), "sh", "-c", command_start.waiting_text(1, terminal=terminal)]
    done = subprocess.run(waiting, input=b"", capture_output=True, check=False)
    assert (done.returncode, done.stdout) == (1, b"")


def test_exec_passes_each_value_and_none_to_dockers_client(tmp_path):
    (tmp_path / "docker").write_text(DOCKER)
    (tmp_path / "docker").chmod(0o755)
    values = VALUES | {"a.b": "c", "LONG": "x" * 70_000}
    script = shell.script("one_off.sh", {"TEXT": command_start.exec_text(["-i", "id"], values)})
    sh, pipes = [needed("busybox"), "sh"], {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([*sh, "-s", "offer"], **pipes) as offer:
        offer.stdin.write(script.encode())
        offer.stdin.flush()
        path = shlex.quote(offer.stdout.readline().decode().strip())
        printed = subprocess.check_output(
            [*sh, "-c", f'eval "$(cat {path})"'],
            input=b"input",
            env={"PATH": f"{tmp_path}:{os.defpath}"},
        )
    assert ({*printed.split(b"\0")}, offer.returncode) == (pairs(values) | {b"input"}, 0)
