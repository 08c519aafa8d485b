"""The wheel has all that a lab needs. test_installed.py also installs the wheel's dependencies."""

import subprocess
import sys
import sysconfig

import pytest
import released
import swarmkit
from labkit import NAME, ROOT, http
from releases.test_installed import Installed, wheel

pytestmark = pytest.mark.phones(1)

PAGE = """
services:
  page:
    image: busybox:1
    command: sh -c 'echo hello >/www/index.html && exec httpd -f -p 8000 -h /www'
    init: true
    ports: ["8000:8000"]
    volumes: ["www:/www"]
volumes: {www: {}}
"""


def with_our_packages(tmp_path):
    """A new environment that has the packages of this one, but no cloudlet."""
    made = Installed(environment=tmp_path / "env", folder=tmp_path / "labs", home=tmp_path)
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", made.environment], check=True)
    (packages,) = made.environment.glob("lib/*/site-packages")
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib"))
    released.lend_pulumi(made.folder)
    return made


def test_a_lab_runs_from_the_wheel_in_a_folder_of_its_own(lab, tmp_path):
    made = with_our_packages(tmp_path)
    made.run("python", "-m", "pip", "install", "--no-deps", "--no-index", wheel(tmp_path)).ok()
    made.cloudlet("init").ok()
    (made.folder / "page.yml").write_text(PAGE)
    ssh = lab.value("ssh")
    ssh["privateKeyFile"] = str(ROOT / ssh["privateKeyFile"])
    swarmkit.configure(lab, {"phone-1": "manager"}, stacks={"page": {"file": "page.yml"}}, ssh=ssh)
    (made.folder / f"Pulumi.{NAME}.yaml").write_text(lab.config.read_text())

    made.cloudlet("up", "--stack", NAME).ok()
    assert http(8000, "/") == (200, "hello\n")
    assert "page_www" in made.cloudlet("volumes", "--stack", NAME).ok().output
    made.cloudlet("down", "--stack", NAME).ok()
    assert "dockerd" not in lab.on("phone-1", "cat /proc/[0-9]*/comm || true")
