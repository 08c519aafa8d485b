"""A user's own code ends beside `deploy()` as in any Pulumi program. These tests need no phone."""

import os
import signal
import subprocess
import sys

import pytest
import yaml

from cloudlet.pulumi_run.environment import pulumi_environment
from components.project.layout import current_layout
from tests.support.lab.harness import ROOT, SECONDS, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.promise("plain-pulumi")]

PROGRAM = f"""
import atexit, os, pathlib, sys, time
sys.path.append({str(ROOT)!r})
from pulumi import dynamic
from cloudlet.program import deploy

def mark(name):
    pathlib.Path("marks", name).touch()

class Own(dynamic.ResourceProvider):
    def check(self, olds, news):
        atexit.register(mark, "provider's atexit")
        return dynamic.CheckResult(news, [])

class Mine(dynamic.Resource): ...

atexit.register(mark, "atexit")
try:
    deploy()
    Mine(Own(), "own", {{}})
    if "WAITS" in os.environ:
        mark("waits")
        time.sleep({SECONDS})
finally:
    mark("finally")
"""


@pytest.fixture
def preview(empty, tmp_path):
    """Starts plain `pulumi preview` in a project of the user's own."""
    runtime = {"name": "python", "options": {"toolchain": "pip", "virtualenv": sys.prefix}}
    (tmp_path / "Pulumi.yaml").write_text(yaml.safe_dump({"name": "cloudlet", "runtime": runtime}))
    (tmp_path / "__main__.py").write_text(PROGRAM)
    (tmp_path / "marks").mkdir()
    own = {"PULUMI_BACKEND_URL": tmp_path.as_uri(), "PYTHONPATH": str(ROOT)}
    environment = pulumi_environment(current_layout(), empty.environment | own)
    subprocess.run(["pulumi", "stack", "init", "dev"], cwd=tmp_path, env=environment, check=True)
    one = {"phone-1": empty.value("phones")["phone-1"]}
    empty.configure(phones=one, ssh=empty.value("ssh"), stacks=None)

    def start(**variables):
        return subprocess.Popen(
            ["pulumi", "preview", "--non-interactive", "--config-file", empty.config],
            cwd=tmp_path,
            env=environment | variables,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
            # A test run in the background ignores Ctrl-C, and so would its children.
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509
        )

    return start


def marks(folder):
    return {file.name for file in (folder / "marks").iterdir()}


def test_the_program_and_its_own_provider_run_their_cleanup(preview, tmp_path):
    process = preview()
    output, _ = process.communicate(timeout=SECONDS)
    assert process.returncode == 0, output
    assert "cloudlet:index:Swarm swarm create" in output
    assert marks(tmp_path) == {"finally", "atexit", "provider's atexit"}


def test_ctrl_c_runs_the_programs_cleanup_and_prints_no_traceback(preview, tmp_path):
    process = preview(WAITS="yes")
    wait_for(lambda: "waits" in marks(tmp_path) or process.poll() is not None, SECONDS)
    assert process.poll() is None, process.stdout.read()
    os.killpg(process.pid, signal.SIGINT)
    output, _ = process.communicate(timeout=SECONDS)
    assert {"finally", "atexit"} <= marks(tmp_path), output
    assert "Traceback" not in output
