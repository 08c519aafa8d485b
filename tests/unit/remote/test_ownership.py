"""A login to the phone of a different lab fails before it runs anything else."""

import subprocess

import paramiko
import pytest

from components.project import ownership
from components.remote import shell, ssh
from components.state import swarms
from tests.support import ssh_server
from tests.support.keys import private_key

ROLL_CALL = {
    "type": "pulumi-python:dynamic/cloudlet:RollCall",
    "inputs": {"revision": {"lineage": "a1"}},
}
CONTACT = {
    "type": "pulumi-python:dynamic/cloudlet:Contact",
    "inputs": {},
    "outputs": {"lineage": "b2"},
}
READ = ownership.read_command()


@pytest.fixture
def commands_on(tmp_path):
    """Logs in twice as the lab staging, and returns the commands that the phone has got."""
    ownership.work_for("cloudlet", "staging", lambda: swarms.lineages([ROLL_CALL, CONTACT]))
    key = private_key(tmp_path / "id")

    def run(record, status=0, as_root=None):
        def answer(command):
            if as_root is not None and command.startswith(shell.AS_ROOT):
                return ssh_server.Answer(stdout=as_root.encode())
            return ssh_server.Answer(stdout=record.encode(), status=status)

        with ssh_server.phone(answer, key=paramiko.PKey.from_path(key)) as phone:
            host = ssh.Host(name="p", host="127.0.0.1", port=phone.port, user="u", key_file=key)
            for _ in range(2):
                with ssh.connect(host, ssh_server.PASSWORD) as session:
                    session.run("change")
            return phone.commands

    return run


@pytest.mark.parametrize(
    "record",
    [
        pytest.param("", id="no owner"),
        pytest.param("\0\0\0", id="power cut"),
        pytest.param("cloudlet/staging c3\n", id="lost state"),
        pytest.param("cloudlet/prod a1\n", id="renamed"),
        pytest.param("own/prod b2\n", id="renamed without a roll call"),
    ],
)
def test_a_labs_own_phone_is_checked_once(commands_on, record):
    assert commands_on(record) == [READ, "change", "change"]


@pytest.mark.parametrize(("lab", "shown"), [("cloudlet/prod", "prod"), ("own/staging",) * 2])
def test_a_different_lab_is_refused_with_the_owners_name(commands_on, lab, shown):
    with pytest.raises(ssh.OtherLabError, match=f"belongs to the lab {shown}, ") as caught:
        commands_on(f"{lab} c3\n")
    assert "`make take-over STACK=staging`" in str(caught.value)


def test_take_over_may_use_the_phone(commands_on, monkeypatch):
    monkeypatch.setenv(ownership.TAKE_OVER, "1")
    assert commands_on("cloudlet/prod c3\n") == ["change", "change"]


@pytest.mark.parametrize("value", ["0", "no", ""])
def test_no_other_value_of_the_variable_takes_a_phone(commands_on, monkeypatch, value):
    monkeypatch.setenv(ownership.TAKE_OVER, value)
    with pytest.raises(ssh.OtherLabError):
        commands_on("cloudlet/prod c3\n")


def test_a_broken_connection_does_not_pass_for_a_phone_without_an_owner(commands_on):
    with pytest.raises(ssh.PhoneError, match="the connection broke"):
        commands_on("", status=None)


def test_an_unreadable_record_does_not_pass_for_a_phone_without_an_owner(commands_on):
    with pytest.raises(ssh.PhoneError, match="cannot read /var/lib/cloudlet/owner"):
        commands_on("", status=1)


def test_root_reads_a_record_that_the_user_cannot(commands_on):
    with pytest.raises(ssh.OtherLabError):
        commands_on("", status=1, as_root="cloudlet/prod c3\n")
    assert commands_on("", status=1, as_root="")[-1] == "change"


@pytest.mark.integration
def test_reading_succeeds_only_for_a_missing_or_a_readable_record(tmp_path, monkeypatch):
    def read(file):
        monkeypatch.setattr(ownership, "FILE", str(tmp_path / file))
        done = subprocess.run(
            ["sh", "-c", ownership.read_command()], capture_output=True, check=False
        )
        return None if done.returncode else done.stdout

    (tmp_path / "owner").write_text("line")
    (tmp_path / "folder").mkdir()
    assert read("owner") == b"line"
    assert read("folder/owner") == read("missing/owner") == b""
    # Modes would not stop root, so a folder is the unreadable file, and a file the closed folder.
    assert read("folder") is read("owner/owner") is None
