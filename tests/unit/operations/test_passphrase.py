"""A command gets the lab's passphrase once, and a keyring never blocks a script."""

import io
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest

from cloudlet.operations import passphrase, prompts, system_keyring
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.system_keyring import KeyringError, NoKeyringError
from cloudlet.pulumi_run.environment import PASSPHRASES

ROOT = Path(__file__).parents[3]
# Pulumi itself has made this salt.
SALT = re.search(r"encryptionsalt: (\S+)", (ROOT / "Pulumi.dev.yaml").read_text())[1]
RIGHT = (ROOT / "lab/passphrase").read_text().strip()
QUESTION = "Passphrase of the lab school: "
OFFER = "Keep the passphrase in this computer's keyring? [yes] "


@pytest.fixture
def school(tmp_path, monkeypatch):
    for name in PASSPHRASES:
        monkeypatch.setenv(name, "")
        monkeypatch.delenv(name)
    monkeypatch.setenv("PULUMI_BACKEND_URL", (tmp_path / "state").as_uri())
    file = tmp_path / "Pulumi.school.yaml"
    file.write_text(f"config:\n  cloudlet:phones: {{}}\nencryptionsalt: {SALT}\n")
    return PulumiStack(name="school", config_file=file)


class Computer:
    """A terminal and a keyring. ``entries`` may be the error of each request."""

    def __init__(self, stack, monkeypatch):
        self.stack, self.entries, self.asked, self.answers = stack, {}, [], []
        self.has_terminal = True
        monkeypatch.setattr(passphrase, "is_correct", lambda typed, _salt: typed == "right")
        monkeypatch.setattr(passphrase, "_has_terminal", lambda: self.has_terminal)
        monkeypatch.setattr(prompts, "_read", self._read)
        monkeypatch.setattr(system_keyring, "request", self._request)
        self._monkeypatch = monkeypatch

    def command(self, *answers, optional=False):
        """Returns the passphrase that Pulumi gets in a new command."""
        for stream in (sys.stdin, sys.stderr):
            self._monkeypatch.setattr(stream, "isatty", lambda: self.has_terminal, raising=False)
        passphrase._find.cache_clear()
        self.asked, self.answers = [], list(answers)
        passphrase.provide(self.stack, optional=optional)
        passphrase.provide(self.stack, optional=optional)
        if not optional:
            passphrase.provide_new(self.stack)
        assert not self.answers
        return os.environ.pop(PASSPHRASES[0], None)

    def _read(self, _how, prompt):
        self.asked.append(prompt)
        return self.answers.pop(0)

    def _request(self, action, account, secret="", *, interactive):
        if isinstance(self.entries, Exception):
            raise self.entries
        before = self.entries.get(account, "")
        if action == "set":
            self.entries[account] = secret
        elif action == "delete":
            self.entries.pop(account, None)
        return before


@pytest.fixture
def computer(school, monkeypatch):
    return Computer(school, monkeypatch)


@pytest.mark.integration
def test_only_the_right_passphrase_opens_pulumis_salt():
    assert passphrase.is_correct(RIGHT, SALT)
    assert not passphrase.is_correct(f"{RIGHT}\udcff", SALT)


def test_a_kept_passphrase_serves_people_and_scripts_until_it_is_forgotten(computer):
    assert computer.command("right", "") == "right"
    assert computer.asked == [QUESTION, OFFER]
    assert computer.command() == "right"
    computer.has_terminal = False
    assert computer.command() == "right"
    assert passphrase.forget(computer.stack).startswith("Removed")
    assert computer.command() is None
    assert passphrase.forget(computer.stack).startswith("No keyring has")


def test_a_changed_passphrase_replaces_the_old_one_in_the_keyring(computer, monkeypatch):
    def rotate(stack, _new):
        stack.file.write_text(stack.file.read_text().replace("v1:", "v1:new", 1))

    computer.command("right", "")
    monkeypatch.setattr(PulumiStack, "file", computer.stack.file)
    monkeypatch.setattr(passphrase.new_passphrase, "apply", rotate)
    monkeypatch.setattr(sys, "stdin", io.StringIO("newer\r\n"))
    passphrase.change(computer.stack)
    assert computer.entries == {f"school new{SALT.split(':')[1]}": "newer"}


def test_the_offer_stays_out_of_the_standard_output(computer, capsys):
    computer.command("right", "")
    assert capsys.readouterr().out == ""


def test_a_declined_offer_is_not_repeated_but_can_be_taken_later(computer):
    computer.command("right", "no")
    assert computer.command("right") == "right"
    assert computer.entries == {}
    computer.answers = ["right"]
    passphrase.keep(computer.stack)
    assert computer.command() == "right"


def test_a_wrong_passphrase_is_neither_used_nor_kept(computer):
    with pytest.raises(OperationError, match="incorrect passphrase for the lab school"):
        computer.command("a", "b", "c")
    assert computer.entries == {}
    assert computer.command("wrong", "right", "") == "right"


def test_a_wrong_entry_of_the_keyring_is_replaced(computer):
    computer.command("right", "")
    computer.entries = dict.fromkeys(computer.entries, "edited")
    assert computer.command("right", "") == "right"
    assert list(computer.entries.values()) == ["right"]


@pytest.mark.parametrize("error", [NoKeyringError("none"), KeyringError("locked")])
def test_without_a_keyring_nothing_is_offered_or_stored(computer, tmp_path, error):
    computer.entries = error
    assert computer.command("right") == "right"
    assert [file.name for file in tmp_path.rglob("*")] == ["Pulumi.school.yaml"]


@pytest.mark.parametrize("variable", PASSPHRASES)
def test_the_environment_wins_over_the_keyring(computer, monkeypatch, variable):
    computer.entries = AssertionError("the keyring was asked")
    monkeypatch.setenv(variable, "own")
    assert computer.command() == ("own" if variable == PASSPHRASES[0] else None)


def test_a_report_needs_no_passphrase_but_other_commands_do(computer):
    assert computer.command("", optional=True) is None
    with pytest.raises(OperationError, match="you typed nothing"):
        computer.command("")


def test_a_lab_with_a_different_secrets_provider_needs_no_passphrase(computer):
    computer.stack.file.write_text("secretsprovider: awskms://alias/lab\nconfig: {}\n")
    assert computer.command() is None


def test_a_file_written_by_hand_gets_a_new_passphrase(computer):
    computer.stack.file.write_text("config: {}\n")
    assert computer.command("new", "new") == "new"


def test_the_state_checks_the_passphrase_if_the_file_is_lost(computer, tmp_path):
    computer.stack.file.unlink()
    state = tmp_path / "state/.pulumi/stacks/cloudlet/school.json"
    state.parent.mkdir(parents=True)
    provider = f'{{"secrets_providers": {{"type": "passphrase", "state": {{"salt": "{SALT}"}}}}}}'
    state.write_text(f'{{"checkpoint": {{"latest": {provider}}}}}')
    assert computer.command("wrong", "right", "no") == "right"


def use_backend(monkeypatch, folder, priority, body):
    (folder / "own_backend.py").write_text(
        "import os, time, keyring.backend\n"
        "class Keyring(keyring.backend.KeyringBackend):\n"
        f"    priority = {priority}\n"
        f"    def get_password(self, *_): {body}\n"
        "    set_password = get_password\n"
    )
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
    monkeypatch.setenv("PYTHON_KEYRING_BACKEND", "own_backend.Keyring")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("priority", "body", "message"),
    [
        (5, "raise OSError('no bus')", "the keyring failed: no bus"),
        (5, "os._exit(1)", "ended without an answer"),
        # The priority of keyrings.alt's PlaintextKeyring.
        (0.5, "return 'plain'", "this computer has no keyring"),
    ],
)
def test_a_broken_or_plain_keyring_is_not_used(monkeypatch, tmp_path, priority, body, message):
    use_backend(monkeypatch, tmp_path, priority, body)
    with pytest.raises(KeyringError, match=message):
        system_keyring.request("set", "school", "secret", interactive=True)


@pytest.mark.integration
def test_a_script_does_not_wait_for_a_keyring_that_never_answers(monkeypatch, tmp_path):
    use_backend(monkeypatch, tmp_path, 5, "time.sleep(3600)")
    monkeypatch.setattr(system_keyring, "SCRIPT_TIMEOUT_SECONDS", 1)
    with pytest.raises(KeyringError, match="did not answer within 1 s"):
        system_keyring.request("get", "school", interactive=False)


@pytest.fixture
def secret_service(monkeypatch, tmp_path):
    """GNOME Keyring on a session bus of its own, with an unlocked keyring."""
    if not all(map(shutil.which, ("gnome-keyring-daemon", "dbus-run-session", "dbus-send"))):
        pytest.skip("GNOME Keyring is not installed")
    for name in ("HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME", "XDG_RUNTIME_DIR"):
        monkeypatch.setenv(name, str(tmp_path))
    for name in ("PYTHON_KEYRING_BACKEND", "DISPLAY", "WAYLAND_DISPLAY"):
        monkeypatch.delenv(name, raising=False)
    script = (
        "printf login | gnome-keyring-daemon --foreground --unlock --components=secrets >&2 & "
        'echo "$DBUS_SESSION_BUS_ADDRESS"; read -r _; kill $!'
    )
    command = ["dbus-run-session", "--", "sh", "-c", script]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as bus:
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", bus.stdout.readline().strip())
        deadline = time.monotonic() + 60
        while "org.freedesktop.secrets" not in on_bus("org.freedesktop.DBus", "", "ListNames"):
            assert time.monotonic() < deadline
            time.sleep(0.2)
        yield


def on_bus(name, interface, method, *arguments):
    words = [f"--dest={name}", f"/{name.replace('.', '/')}", f"{interface or name}.{method}"]
    return subprocess.check_output(["dbus-send", "--print-reply", *words, *arguments], text=True)


@pytest.mark.slow
def test_gnome_keyring_keeps_the_passphrase_and_a_locked_one_blocks_no_script(
    school, secret_service, monkeypatch, capsys
):
    def script():
        os.environ.pop(PASSPHRASES[0], None)
        passphrase._find.cache_clear()
        passphrase.provide(school)
        return os.environ.get(PASSPHRASES[0])

    monkeypatch.setattr(passphrase, "_has_terminal", lambda: False)
    os.environ[PASSPHRASES[0]] = "right"
    monkeypatch.setattr(passphrase, "is_correct", lambda typed, _salt: typed == "right")
    passphrase.keep(school)
    assert script() == "right"
    assert passphrase.forget(school).startswith("Removed")
    assert script() is None

    os.environ[PASSPHRASES[0]] = "right"
    passphrase.keep(school)
    login = "array:objpath:/org/freedesktop/secrets/collection/login"
    on_bus("org.freedesktop.secrets", "org.freedesktop.Secret.Service", "Lock", login)
    assert script() is None
    assert "warning: the keyring" in capsys.readouterr().err


def test_a_shell_that_was_set_up_for_the_simulated_lab_opens_a_real_one(computer, monkeypatch):
    monkeypatch.setenv(PASSPHRASES[1], str(ROOT / "lab/passphrase"))
    assert computer.command("right", "no") == "right"


def test_a_file_written_by_hand_never_gets_the_public_passphrase(computer, monkeypatch):
    monkeypatch.setenv(PASSPHRASES[1], str(ROOT / "lab/passphrase"))
    computer.stack.file.write_text("config: {}")
    assert computer.command("my own", "my own") == "my own"


@pytest.mark.integration
def test_a_lab_that_has_the_public_passphrase_still_opens(school, monkeypatch):
    monkeypatch.setenv(PASSPHRASES[0], RIGHT)
    passphrase.provide(school)
    assert os.environ[PASSPHRASES[0]] == RIGHT


def test_the_public_passphrase_is_checked_once_for_each_salt(school, monkeypatch):
    checked = []
    monkeypatch.setattr(passphrase, "is_correct", lambda _, it: checked.append(it) or it == SALT)
    monkeypatch.setenv(PASSPHRASES[0], RIGHT)
    (school.file.parent / ".cloudlet").mkdir()
    passphrase.ignore_public(school)
    passphrase.ignore_public(school)
    assert (checked, os.environ[PASSPHRASES[0]]) == ([SALT], RIGHT)
    school.file.write_text("encryptionsalt: v1:AAAA:v1:AAAA:AAAA\n")
    passphrase.ignore_public(school)
    assert PASSPHRASES[0] not in os.environ


def test_no_passphrase_is_changed_to_the_public_one(computer, monkeypatch, tmp_path):
    monkeypatch.setattr("cloudlet.operations.pulumi_cli.ROOT", tmp_path)
    monkeypatch.setattr(PulumiStack, "refuse_running", lambda _: None)
    monkeypatch.setattr(sys, "stdin", io.StringIO(RIGHT))
    with pytest.raises(OperationError, match="is public"):
        passphrase.change(computer.stack)


@pytest.mark.parametrize("in_state", [SALT, "the-new-salt"], ids=["before", "after"])
def test_after_a_kill_at_the_import_the_file_gets_the_states_key(school, monkeypatch, in_state):
    waiting = passphrase.new_passphrase._waiting(school)
    waiting.parent.mkdir(parents=True)
    waiting.write_text(school.file.read_text().replace(SALT, "the-new-salt"))
    with monkeypatch.context() as change:
        change.setenv("PULUMI_BACKEND_URL", "s3://shared")
        waiting.with_suffix(".backend").write_bytes(passphrase.new_passphrase._backend_hash(school))
    assert "shared" not in waiting.with_suffix(".backend").read_text()
    monkeypatch.setattr(PulumiStack, "read_state", lambda _: {"deployment": {}})
    # The user has forgotten to name the backend.
    passphrase.new_passphrase.complete(school)
    monkeypatch.setenv("PULUMI_BACKEND_URL", "s3://shared")
    state = {"deployment": {"secrets_providers": {"state": {"salt": in_state}}}}
    monkeypatch.setattr(PulumiStack, "read_state", lambda _: state)
    monkeypatch.setenv(PASSPHRASES[0], "mine")
    passphrase.provide(school)
    assert in_state in school.file.read_text()
    assert not waiting.exists()


def test_a_key_service_is_not_replaced_by_a_passphrase(school):
    school.file.write_text(f"{school.file.read_text()}secretsprovider: awskms://a\n")
    with pytest.raises(OperationError, match="no secrets that a passphrase encrypts"):
        passphrase.change(school)
