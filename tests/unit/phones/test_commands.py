"""A command runs the script that its hook has just uploaded, and the state has only the path."""

import shlex
import subprocess
from contextlib import nullcontext
from types import SimpleNamespace

import pulumi
import pytest

from components.phones import commands, wifi
from components.remote import shell
from components.remote.ssh import CommandResult, PhoneError, UnreachableError
from tests.support.fake_phone import calling
from tests.support.needed_programs import needed
from tests.support.phone_samples import phone_args
from tests.support.recorder import HOST_KEY, run

pytestmark = pytest.mark.integration


HOST = phone_args("one").host


@pytest.fixture
def sh(tmp_path, monkeypatch):
    """Runs a command line as a phone with BusyBox would. Logins run their commands there, too."""
    programs = tmp_path / "bin"
    programs.mkdir()
    subprocess.run([needed("busybox"), "--install", "-s", programs], check=True)
    (programs / "doas").write_text('#!/bin/sh\nshift\nexec "$@"\n')
    (programs / "doas").chmod(0o755)

    def run_line(line, stdin=""):
        done = subprocess.run(
            [programs / "sh", "-c", line],
            input=stdin,
            env={"PATH": str(programs)},
            capture_output=True,
            text=True,
            timeout=20,
            check=False,
        )
        return CommandResult(status=done.returncode, stdout=done.stdout, stderr=done.stderr)

    def connect(host):
        assert host.host_key == HOST_KEY
        return nullcontext(SimpleNamespace(host=host, run=run_line))

    monkeypatch.setattr(commands, "FOLDER", str(tmp_path / "steps"))
    monkeypatch.setattr(commands, "connect", connect)
    monkeypatch.setattr(commands.plugin_login, "offer_key", lambda *_: None)
    return run_line


def create(monkeypatch, script, *arguments):
    """Registers a command, runs its hook as the engine would, and returns its command line."""
    hooks = []
    monkeypatch.setattr(commands, "is_mocked", lambda: False)
    monkeypatch.setattr(pulumi, "ResourceHook", lambda _name, hook: hooks.append(hook))
    monkeypatch.setattr(pulumi, "ResourceHookBinding", lambda **_: None)

    def program():
        key = pulumi.Output.from_input(HOST_KEY)
        phone = commands.PhoneCommands(HOST, host_key=key)
        phone.run("one-engine", step="engine", script=script, arguments=arguments)
        pulumi.Output.from_input(hooks[-1](None)).apply(lambda _: None)

    return run(program)[0].one("one-engine").inputs["create"]


@pytest.fixture(autouse=True)
def error_hooks(monkeypatch):
    hooks = []
    monkeypatch.setattr(pulumi, "ErrorHook", lambda _name, hook: hooks.append(hook))
    return hooks


def test_a_command_runs_its_script_with_its_arguments_unchanged(sh, monkeypatch):
    line = create(monkeypatch, 'printf "%s|" "$@"', "it's $0", "")
    assert sh(line) == CommandResult(status=0, stdout="it's $0||", stderr="")
    assert "printf" not in line


def test_a_changed_script_changes_the_command(sh, monkeypatch):
    old, new = create(monkeypatch, "echo old"), create(monkeypatch, "echo new")
    assert (sh(old).stdout, sh(new).stdout) == ("old\n", "new\n")


def test_only_the_owner_can_change_an_uploaded_script(sh, monkeypatch, tmp_path):
    create(monkeypatch, "true")
    paths = [tmp_path / "steps", *(tmp_path / "steps").iterdir()]
    assert [path.stat().st_mode & 0o777 for path in paths] == [0o700, 0o600]


def test_the_wifis_script_reads_any_password_from_standard_input(sh, monkeypatch):
    password = " it's \\ $HOME "
    script = calling(wifi.command_script(), 'printf %s "$WIFI_PASSWORD"')
    assert sh(create(monkeypatch, script), f"{password}\n").stdout == password


def test_a_silent_phone_fails_before_the_plugin_waits_for_it(monkeypatch):
    def silent(host):
        raise UnreachableError(f"{host.name} does not answer")

    monkeypatch.setattr(commands, "connect", silent)
    with pytest.raises(UnreachableError, match="one does not answer"):
        commands.upload(HOST, "/run/x", "true")


def test_a_failed_upload_names_the_phone_and_the_reason(sh, tmp_path):
    (tmp_path / "steps").write_text("")
    with pytest.raises(PhoneError, match=r"^one: mkdir: .*File exists"):
        commands.upload(HOST.with_host_key(HOST_KEY), f"{commands.FOLDER}/x", "true")


def test_a_command_has_a_time_limit(sh, monkeypatch):
    monkeypatch.setattr(commands, "STEP_TIMEOUT_SECONDS", 1)
    line = create(monkeypatch, "exec sleep 15")
    assert shlex.split(line.removeprefix(shell.AS_ROOT))[:2] == ["timeout", "1"]
    assert sh(line).status != 0


@pytest.mark.parametrize(
    ("error", "has_advice"),
    [("after 4 failed attempts: i/o timeout", True), ("Process exited with status 1", False)],
)
def test_the_plugins_failed_login_gets_a_next_step_and_no_retry(
    sh, monkeypatch, error_hooks, error, has_advice
):
    warnings = []
    create(monkeypatch, "true")
    monkeypatch.setattr(pulumi.log, "warn", warnings.append)
    assert error_hooks[0](SimpleNamespace(name="one-engine", errors=[error])) is False
    assert len(warnings) == has_advice
    assert all(it.startswith("one stopped accepting SSH") and " up" in it for it in warnings)
