"""A lab of the second release under today's code: in a checkout, and in a folder of its own."""

import subprocess
import sys

import pytest

from tests.lab.support import released
from tests.lab.support.harness import NAME, http
from tests.lab.support.installing import wheel, with_our_packages
from tests.lab.support.upgraded_page import configure, containers

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def code(tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    return released.unpack(tmp_path_factory.mktemp("second") / "code", released.SECOND)


def test_a_checkout_is_upgraded_and_no_task_restarts(lab, code):
    configure(lab, "phone-3")
    with released.at_work(code):
        lab.up().ok()
    before = containers(lab, "phone-3")
    lab.up().ok()
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert containers(lab, "phone-3") == before
    lab.destroy().ok()


def test_pip_upgrades_the_folder_of_a_lab_and_no_task_restarts(lab, code, tmp_path):
    # The second release cannot open its state in a folder with an odd name.
    made = with_our_packages(tmp_path, "lab")
    pip = ["-m", "pip", "wheel", "--quiet", "--no-deps", "--wheel-dir", tmp_path / "old", code]
    subprocess.run([sys.executable, *pip], check=True)
    install = ("python", "-m", "pip", "install", "--no-deps", "--no-index", "--force-reinstall")
    made.run(*install, str(*(tmp_path / "old").glob("*.whl"))).ok()
    made.cloudlet("init").ok()
    configure(lab, "phone-1")
    (made.folder / f"Pulumi.{NAME}.yaml").write_text(lab.config.read_text())
    made.cloudlet("up", "--stack", NAME).ok()
    before = containers(lab, "phone-1")

    made.run(*install, wheel(tmp_path)).ok()
    by_hand = f'eval "$(cloudlet env --stack {NAME})" && pulumi preview --stack {NAME}'
    made.run("sh", "-c", by_hand).ok()
    made.cloudlet("up", "--stack", NAME).ok()
    made.run("sh", "-c", f"{by_hand} --expect-no-changes").ok()
    assert containers(lab, "phone-1") == before
    assert http(8000, "/") == (200, "hello")
    made.cloudlet("down", "--stack", NAME).ok()
    assert "dockerd" not in lab.on("phone-1", "cat /proc/[0-9]*/comm || true")
