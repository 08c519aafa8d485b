"""The folder's name and the user's variables change nothing of what cloudlet does."""

import json
import os
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from cloudlet.toolchain.docker_variables import without_harmful
from cloudlet.toolchain.environment import pulumi_environment
from cloudlet.toolchain.layout import Layout
from cloudlet.toolchain.project import file_backend
from cloudlet.toolchain.stand_ins.docker.errors import PluginError
from cloudlet.toolchain.stand_ins.docker.provider import configure
from components import dial

NAMES = ["Jürgen M", "50%", "a%20b", "#1", "why?", "it's", 'say "a"', "a\\b", "a=b", "研究室"]


@pytest.mark.parametrize("name", NAMES)
def test_the_state_is_looked_for_where_pulumi_writes_it(tmp_path, name):
    layout = Layout(root=tmp_path / name)
    assert file_backend(pulumi_environment(layout, {})) == layout.state


@pytest.mark.parametrize("name", NAMES)
def test_ssh_finds_a_key_in_any_folder(tmp_path, name):
    key = tmp_path / name / "key"
    key.parent.mkdir()
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    options = [f"-o{option}" for option in dial.ssh_options(str(key), ["AAAA"])]
    command = ["ssh", "-v", "-F/dev/null", "-oProxyCommand=true", *options, "phone"]
    log = subprocess.run(command, capture_output=True, text=True, check=False).stderr
    # 3 is ed25519, and -1 a file that is missing.
    assert "/key type 3" in log, log


def test_an_ordinary_key_file_is_written_as_states_record_it():
    assert "IdentityFile=~/.ssh/id_ed25519" in dial.ssh_options("~/.ssh/id_ed25519", [])


@pytest.mark.parametrize("variable", ["http_proxy", "https_proxy", "grpc_proxy"])
@pytest.mark.parametrize("exceptions", [{}, {"no_proxy": "*"}, {"no_grpc_proxy": "school.example"}])
def test_the_program_reaches_the_engine_without_the_proxy(tmp_path, variable, exceptions):
    engine = grpc.server(ThreadPoolExecutor(1))
    port = engine.add_insecure_port("127.0.0.1:0")
    engine.start()
    silent_proxy = socket.create_server(("127.0.0.1", 0))
    proxy = f"http://127.0.0.1:{silent_proxy.getsockname()[1]}"
    given = {"PATH": os.defpath, variable: proxy, **exceptions}
    program = (
        f"import grpc; grpc.channel_ready_future(grpc.insecure_channel('127.0.0.1:{port}'))"
        ".result(20)"
    )
    environment = pulumi_environment(Layout(root=tmp_path), given)
    try:
        subprocess.run([sys.executable, "-c", program], env=environment, check=True)
    finally:
        engine.stop(None)
        silent_proxy.close()


def test_the_users_own_exceptions_from_the_proxy_stay(tmp_path):
    layout = Layout(root=tmp_path)
    made = pulumi_environment(layout, {"HTTP_PROXY": "socks5://proxy", "NO_PROXY": ".school"})
    assert made["NO_PROXY"] == made["no_proxy"] == ".school,127.0.0.1,localhost,docker.example.com"
    assert pulumi_environment(layout, made) == made
    assert "no_proxy" not in pulumi_environment(layout, {})


def test_a_provider_of_an_older_state_does_not_see_the_docker_context():
    given = {"DOCKER_CONTEXT": "desktop", "DOCKER_HOST": "unix:///mine"}
    old = {"sshOpts": json.dumps(["-o", "ProxyCommand=python3 -IS components/dial.py"])}
    assert without_harmful(given, [{"inputs": old}]) == {"DOCKER_HOST": "unix:///mine"}
    users_own = {"inputs": {"host": "unix:///mine"}}
    assert without_harmful(given, [{"inputs": old | {"context": ""}}, users_own, {}]) == given


def test_certificates_stay_for_the_builder_if_the_provider_can_load_them(tmp_path):
    given = {"DOCKER_CERT_PATH": str(tmp_path)}
    assert without_harmful(given, []) == {}
    for name in ("ca.pem", "cert.pem", "key.pem"):
        (tmp_path / name).touch()
    assert without_harmful(given, []) == given


def test_the_stand_in_heeds_the_docker_context_like_the_official_plugin(monkeypatch):
    monkeypatch.setenv("DOCKER_CONTEXT", "desktop")
    with pytest.raises(PluginError, match="DOCKER_CONTEXT"):
        configure({"host": "ssh://phone"})
    configure({"host": "ssh://phone", "context": ""})
