"""Which commands create a missing Pulumi stack, where, and with which key."""

import subprocess
from pathlib import Path

import pytest

from cloudlet.errors import SetupError
from cloudlet.lab_file.lab_location import plain_state_file
from cloudlet.pulumi_run.launch import Launch
from cloudlet.pulumi_run.short_commands import PulumiCli
from components.project import public_passphrase
from components.state.saved_state import UnreadableStateError
from tests.support import scripted_pulumi

FILE = Path("Pulumi.school.yaml")


@pytest.fixture
def created(tmp_path, monkeypatch):
    """The backend and the secrets provider of each `stack init`. No remote backend has a stack."""
    inits = []

    def run(cli, *words, given=""):
        if "init" in words:
            inits.append((cli.backend, words[-1].partition("=")[2]))
            cli.about.lab_file.write_text("encryptionsalt: new")
        error = "timeout" if cli.backend == "mem://off" else "no stack named 'school' found"
        return subprocess.CompletedProcess(words, int("export" in words), "", error)

    (tmp_path / "labs").mkdir()
    scripted_pulumi.install(tmp_path / "labs", monkeypatch, "")
    monkeypatch.setattr(PulumiCli, "run", run)
    return inits


def launch(command, backend="mem://", **variables):
    made = Launch(
        [*command.split(), "-s", "school"], None, variables | {"PULUMI_BACKEND_URL": backend}
    )
    made.close()
    return made


@pytest.mark.parametrize("command", ["up", "stack import", "config set a b"])
def test_a_missing_stack_gets_the_files_own_key(created, command):
    FILE.write_text(text := "secretsprovider: awskms://a\nencryptedkey: b\n")
    launch(command)
    assert (created, FILE.read_text()) == ([("mem://", "awskms://a")], text)


@pytest.mark.parametrize("command", ["preview", "config --json", "config get a"])
@pytest.mark.parametrize("is_remote", [True, False])
def test_reading_creates_nothing_in_a_shared_backend(created, tmp_path, command, is_remote):
    shared = "mem://" if is_remote else (tmp_path / "shared").as_uri()
    used = launch(command, shared).cli.backend
    assert created == [(used, "passphrase")]
    assert used != shared
    assert not (tmp_path / "shared").exists()


def test_a_preview_uses_the_state_that_a_shared_folder_has(created, tmp_path):
    state = plain_state_file(tmp_path, "cloudlet", "school")
    state.parent.mkdir(parents=True)
    state.write_text('{"checkpoint": {}}')
    assert (launch("preview", tmp_path.as_uri()).cli.state_file(), created) == (state, [])


@pytest.mark.parametrize("command", ["up", "preview"])
def test_a_backend_that_does_not_answer_is_not_taken_for_an_empty_one(created, command):
    with pytest.raises(UnreadableStateError, match="timeout"):
        launch(command, "mem://off")
    assert not created


@pytest.mark.parametrize(
    ("text", "told"), [("config: {a: {secure: b}}", "restore that line"), ("config: {}", "public")]
)
def test_a_new_key_is_neither_public_nor_put_over_old_secrets(created, text, told):
    FILE.write_text(text)
    with pytest.raises(SetupError, match=told):
        launch("up", PULUMI_CONFIG_PASSPHRASE=public_passphrase.PHRASE)
    assert (created, FILE.read_text()) == ([], text)


@pytest.mark.parametrize(
    "line", ["encryptionsalt: old", "secretsprovider: awskms://a\nencryptedkey: b"]
)
def test_a_file_whose_key_is_restored_keeps_its_secrets(created, line):
    secret = "{secure: 'v1:AAAAAAAAAAAAAAAA:YQ=='}"
    FILE.write_text(secrets := f"config: {{a: {secret}, c: {secret}}}\n")
    with pytest.raises(SetupError, match="restore that line"):
        launch("up")
    FILE.write_text(FILE.read_text() + line)
    launch("up")
    assert (len(created), FILE.read_text()) == (1, secrets + line)
