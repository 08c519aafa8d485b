"""Pulumi's command plugin logs in through cloudlet's agent. OpenSSH's programs are its clients."""

import gc
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest

from cloudlet.toolchain.stand_ins.command.keys import agent_keys
from components.base.errors import CloudletError
from components.phones.login import plugin_login
from components.remote import signing_agent
from components.remote.ssh import load_key
from components.run import begin_run
from tests.support.keys import agent, private_key, public_key
from tests.support.phone_samples import phone_args

pytestmark = pytest.mark.integration


@pytest.fixture
def project(tmp_path, monkeypatch):
    """Its path, and that of the temporary folder, are too long for a socket."""
    (folder := tmp_path / ("long" * 30)).mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setattr(signing_agent, "LAST_LOGIN_SECONDS", 0)
    monkeypatch.setattr("tempfile.tempdir", str(folder))
    return folder


def offer(key, project, **changes):
    host = replace(phone_args("one").host, key_file=str(key), **changes)
    plugin_login.offer_key(host, project)
    return plugin_login.socket_path(host)


def client(socket, *command):
    environment = os.environ | {"SSH_AUTH_SOCK": socket}
    return subprocess.run(command, env=environment, input=b"", capture_output=True, check=False)


def offered(socket):
    return client(socket, "ssh-add", "-L").stdout.decode().replace(" cloudlet", "").splitlines()


def signs(socket, key):
    (public := Path("key.pub")).write_text(public_key(key))
    sign = ("ssh-keygen", "-Y", "sign", "-U", "-n", "test", "-f", public)
    Path("signature").write_bytes(client(socket, *sign).stdout)
    check = ("ssh-keygen", "-Y", "check-novalidate", "-n", "test", "-s", "signature")
    return client(socket, *check).returncode == 0


@pytest.mark.parametrize("kind", ["ed25519", "ecdsa", "rsa"])
def test_each_kind_of_key_signs_from_its_file_and_through_ssh_agent(project, kind, monkeypatch):
    plain, locked = project / "plain", project / "locked"
    subprocess.run(["ssh-keygen", "-q", "-t", kind, "-N", "", "-f", plain], check=True)
    assert signs(offer(plain, project), plain)

    locked.write_bytes(plain.read_bytes())
    locked.chmod(0o600)
    subprocess.run(["ssh-keygen", "-q", "-p", "-a", "1", "-N", "sesame", "-f", locked], check=True)
    other = private_key(project / "other")
    monkeypatch.setattr("tempfile.tempdir", None)
    with agent(other, plain) as users_agent:
        monkeypatch.setenv("SSH_AUTH_SOCK", users_agent)
        socket = offer(locked, project)
        assert offered(socket) == [public_key(plain)]
        assert (signs(socket, plain), signs(socket, other)) == (True, False)
    assert not signs(socket, plain)


def test_each_phone_is_offered_only_its_own_key(project):
    keys = [private_key(project / name) for name in "ab"]
    sockets = [offer(key, project, port=port) for port, key in enumerate(keys)]
    assert [*map(offered, sockets)] == [[public_key(key)] for key in keys]
    with agent_keys(sockets[0]) as seen_by_stand_in:
        assert [key.get_base64() for key in seen_by_stand_in] == [public_key(keys[0]).split()[1]]


def test_only_the_user_reaches_the_socket_and_no_client_changes_its_key(project):
    socket = offer(key := private_key(project / "id"), project)
    assert Path(socket).resolve().parent.stat().st_mode & 0o777 == 0o700
    assert client(socket, "ssh-add", "-D").returncode
    assert signs(socket, key)


def test_a_run_replaces_the_link_of_a_killed_one_and_leaves_nothing(project):
    link = Path(plugin_login.socket_path(phone_args("one").host))
    link.parent.mkdir(parents=True)
    link.symlink_to(project / "gone")
    assert signs(offer(key := private_key(project / "id"), project), key)
    folder = link.resolve().parent
    begin_run()
    gc.collect()
    assert (folder.exists(), [*link.parent.iterdir()]) == (False, [])


def test_a_step_that_starts_as_the_program_exits_still_logs_in(project, monkeypatch):
    monkeypatch.setattr(signing_agent, "LAST_LOGIN_SECONDS", 30)
    served = signing_agent.SigningAgent(load_key(str(key := private_key(project / "id"))))
    served.expect_login(project / "socket")
    with ThreadPoolExecutor() as pool:
        closed = pool.submit(served.close)
        assert signs("socket", key)
        closed.result(timeout=10)


def test_a_project_that_takes_no_link_gets_advice(project):
    (project / ".cloudlet").write_text("")
    with pytest.raises(CloudletError, match="move the project to a writable disk"):
        offer(private_key(project / "id"), project)


def test_git_ignores_the_link_in_a_project_without_a_rule_for_it(project):
    offer(private_key(project / "id"), project)
    assert (project / ".cloudlet/.gitignore").read_text() == "*\n"
