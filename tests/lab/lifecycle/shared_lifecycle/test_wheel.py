"""The wheel has all that a lab needs. The part `releases` installs its dependencies, too."""

import select
import shutil
import socket
from functools import partial

import pytest

from tests.support.lab import small_swarm
from tests.support.lab.harness import NAME, ROOT
from tests.support.lab.installing import wheel, with_our_packages
from tests.support.lab.spare_phones import FIRST as PHONE

pytestmark = pytest.mark.promise("wheel")


@pytest.fixture
def proxy():
    """A proxy that nothing may contact."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        assert select.select([listener], [], [], 0)[0] == []


def stand_ins(folder):
    return (folder / ".cloudlet" / "toolchain").read_text().partition("Stand-ins")[2]


def test_a_lab_runs_from_the_wheel_whatever_the_folder_and_the_variables(
    lab, spare, tmp_path, proxy
):
    made = with_our_packages(tmp_path)
    made.run("python", "-m", "pip", "install", "--no-deps", "--no-index", wheel(tmp_path)).ok()
    made.cloudlet("init").ok()
    (made.folder / "page.yml").write_text(small_swarm.PAGE_IN_VOLUME)
    ssh = spare.value("ssh")
    key = shutil.copy(ROOT / ssh["privateKeyFile"], made.folder / "Jürgen's 100% key")
    ssh["privateKeyFile"] = str(key)
    stacks = {"page": {"file": "page.yml"}}
    # The entry address leads to the shared lab's first phone.
    small_swarm.configure(spare, {PHONE: "manager"}, stacks=stacks, ssh=ssh, entryAddress=None)
    (made.folder / f"Pulumi.{NAME}.yaml").write_text(spare.config.read_text())

    (tmp_path / "uv.lock").touch()
    made.cloudlet("ready").ok()
    assert stand_ins(made.folder) == stand_ins(ROOT)
    beside = set(tmp_path.iterdir())
    cloudlet = partial(
        made.run,
        *("env", "DOCKER_CONTEXT=missing", f"DOCKER_HOST=unix://{tmp_path}/missing"),
        *(f"DOCKER_CERT_PATH={tmp_path}", "DOCKER_KEY_MATERIAL=none", "LC_ALL=C"),
        *(f"{name}=http://{proxy}" for name in ("http_proxy", "grpc_proxy")),
        *(f"{name}=socks5://{proxy}" for name in ("HTTP_PROXY", "ALL_PROXY")),
        "cloudlet",
    )

    cloudlet("up", "--stack", NAME).ok()
    address = spare.value("phones")[PHONE]["address"]
    assert lab.on("phone-1", f"curl -fsS --max-time 10 http://{address}:8000") == "hello\n"
    assert "page_www" in cloudlet("volumes", "--stack", NAME).ok().output
    assert PHONE in cloudlet("shell", PHONE, "--stack", NAME, "--", "hostname").ok().output
    cloudlet("down", "--stack", NAME).ok()
    assert set(tmp_path.iterdir()) == beside
    assert "dockerd" not in spare.on(PHONE, "cat /proc/[0-9]*/comm || true")
