"""The folder's name and the user's variables change nothing of what cloudlet does."""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import grpc
import pytest

from cloudlet.errors import SetupError
from cloudlet.lab_file import config_size
from cloudlet.lab_file.lab_files import check_size
from cloudlet.lab_file.lab_location import file_backend, parse_invocation
from cloudlet.pulumi_run import orphans
from cloudlet.pulumi_run.docker_variables import filter_environment
from cloudlet.pulumi_run.environment import pulumi_environment
from cloudlet.toolchain.ensure import ensure
from cloudlet.toolchain.stand_ins.docker.errors import PluginError
from cloudlet.toolchain.stand_ins.docker.provider import configure
from components import dial
from components.project.folder import SOURCE
from components.project.hints import LAB
from components.project.layout import Layout
from components.project.run_options import RunOptions

PROGRAMS = ("pulumi-resource-docker", "pulumi")
PRINTING_COMMAND = "from cloudlet.cli import main; main(); print(chr(0x2026))"

NAMES = ["Jürgen M", "50%", "a%20b", "#1", "why?", "it's", 'say "a"', "a\\b", "a=b", "研究室"]


@pytest.mark.parametrize("name", NAMES)
def test_the_state_is_looked_for_where_pulumi_writes_it(tmp_path, name):
    layout = Layout(root=tmp_path / name)
    assert file_backend(pulumi_environment(layout, {})) == layout.state


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.integration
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
@pytest.mark.integration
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


def test_the_command_plugin_gets_an_agents_socket_only_while_it_answers(tmp_path):
    def handed_on(place):
        return pulumi_environment(Layout(root=tmp_path), {"SSH_AUTH_SOCK": place})["SSH_AUTH_SOCK"]

    # A socket's path must be short.
    with tempfile.TemporaryDirectory() as folder:
        place = f"{folder}/agent"
        with socket.create_server(place, family=socket.AF_UNIX):
            assert handed_on(place) == place
        assert handed_on(place) == ""
    assert handed_on(place) == ""
    assert "SSH_AUTH_SOCK" not in pulumi_environment(Layout(root=tmp_path), {})


def test_a_provider_of_an_older_state_does_not_see_the_docker_context():
    given = {"DOCKER_CONTEXT": "desktop", "DOCKER_HOST": "unix:///mine"}
    old = {"sshOpts": json.dumps(["-o", "ProxyCommand=python3 -IS components/dial.py"])}

    def passed_on(*inputs):
        providers = [{"type": "pulumi:providers:docker", "inputs": own} for own in inputs]
        return filter_environment(given, providers)

    assert passed_on(old) == {"DOCKER_HOST": "unix:///mine"}
    assert passed_on(old | {"context": ""}, {"host": "unix:///mine"}, {}) == given


def test_certificates_stay_for_the_builder_if_the_provider_can_load_them(tmp_path):
    given = {"DOCKER_CERT_PATH": str(tmp_path)}
    assert filter_environment(given, []) == {}
    for name in ("ca.pem", "cert.pem", "key.pem"):
        (tmp_path / name).touch()
    assert filter_environment(given, []) == given


def test_the_stand_in_heeds_the_docker_context_like_the_official_plugin(monkeypatch):
    monkeypatch.setenv("DOCKER_CONTEXT", "desktop")
    with pytest.raises(PluginError, match="DOCKER_CONTEXT"):
        configure({"host": "ssh://phone"})
    configure({"host": "ssh://phone", "context": ""})


@pytest.mark.parametrize("name", ["10:30", os.fsdecode(b"J\xfcrgen")])
def test_a_folder_that_pulumi_cannot_use_is_refused_before_anything_is_written(tmp_path, name):
    with pytest.raises(SetupError, match="rename the folder"):
        ensure(Layout(root=tmp_path / name), {})
    assert list(tmp_path.iterdir()) == []


@pytest.mark.integration
def test_only_the_orphans_of_this_lab_are_ended(tmp_path):
    plugin, engine = (shutil.copy(shutil.which("sh"), tmp_path / name) for name in PROGRAMS)
    lab = {"PULUMI_BACKEND_URL": tmp_path.as_uri(), LAB: "dev"}
    with ExitStack() as running:

        def start(*program, **environment):
            command = [*program, "-c", "echo; read line"]
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
            process = subprocess.Popen(command, env=environment, process_group=0, **pipes)
            process.stdout.readline()
            return running.enter_context(process)

        of_run = lab | RunOptions().variables()
        orphan = start(plugin, **of_run)
        others = [
            start(engine, "-c", '"$0" "$@"; exit', shutil.which("setsid"), plugin, **of_run),
            start(plugin, **of_run | {LAB: "school"}),
            start(plugin, **lab),
            start("/bin/sh", **of_run),
        ]
        orphans.end(lab)
        assert orphan.wait(20) == -signal.SIGKILL
    assert [process.returncode for process in others] == [1] * len(others)


@pytest.mark.integration
def test_the_limit_of_the_configuration_is_that_of_the_kernel():
    def starts(values):
        text = json.dumps(values, separators=(",", ":"), ensure_ascii=False)
        try:
            return not subprocess.call(["/bin/true"], env={"PULUMI_CONFIG": text})
        except OSError:
            return False

    too_long = {"key": "ü" + "x" * 140_000}
    fitting = {"key": too_long["key"][: -config_size.excess(too_long)]}
    assert starts(fitting)
    assert not starts({"key": fitting["key"] + "x"})


def test_a_configuration_that_is_too_long_is_refused_with_its_largest_key(tmp_path):
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet")
    (tmp_path / "Pulumi.dev.yaml").write_text("#" * 140_000)
    values = {"cloudlet:ssh": {"value": "{}"}, "cloudlet:secrets": {"value": "x" * 140_000}}
    with pytest.raises(SetupError, match=r"dev.yaml: cloudlet:secrets: .* 8\d+ bytes too long"):
        check_size(parse_invocation(["up"], tmp_path), lambda *_: json.dumps(values))
    check_size(parse_invocation(["destroy"], tmp_path), lambda *_: json.dumps(values))


@pytest.fixture
def latin1(tmp_path):
    """The variables of a locale with the encoding Latin-1. It needs none of the system's data."""
    chars = "".join(f"<U{code:04X}> /x{code:02x}\n" for code in range(256))
    head = "<code_set_name> ISO-8859-1\n<escape_char> /\n"
    (tmp_path / "charmap").write_text(f"{head}CHARMAP\n{chars}END CHARMAP\n")
    command = ["localedef", "-c", "-f", tmp_path / "charmap", tmp_path / "de_DE"]
    subprocess.run(command, input=b"LC_CTYPE\nEND LC_CTYPE\n", capture_output=True, check=False)
    return {"PATH": os.defpath, "LOCPATH": str(tmp_path), "LC_CTYPE": "de_DE"}


@pytest.mark.integration
def test_a_latin1_locale_changes_no_text(latin1):
    def run(*words, **more):
        command = [sys.executable, *words]
        return subprocess.check_output(command, cwd=SOURCE, env=latin1 | more, encoding="utf-8")

    read = ("-c", "import os; print(ascii(os.environ['PULUMI_CONFIG']))")
    # Pulumi passes the configuration in UTF-8.
    assert run(*read, PULUMI_CONFIG="ü") == "'\\xfc'\n"
    assert "…" in run("-c", PRINTING_COMMAND)
