"""The first `up` of a folder, as a process whose installer, Docker and sudo are scripts."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration


ROOT = Path(__file__).parents[3]
# The simulator works in threads, and has more commands in its queue.
CLOUDLET = """
import os, sys
from concurrent.futures import ThreadPoolExecutor
from cloudlet import cli, first_up, lifecycle
from cloudlet.cli import prepare
from cloudlet.simulator import commands, engine, errors, system

def command(script):
    if not system.System().run(["sh", "-c", script]).ok:
        raise errors.LabError("no image")

def phones(*_):
    print("phones start", flush=True)
    with ThreadPoolExecutor(1) as pool:
        for future in [pool.submit(command, it) for it in os.environ["PHONES"].splitlines()]:
            future.result()

first_up._INSTALL = ("sh", "-c", os.environ["PULUMI"])
commands.up = phones
commands.check = lambda _: print("Docker checked", flush=True)
if "DOCKER_HOST" not in os.environ:
    # The real answer depends on this computer's privileges and its dockerd.
    engine.LocalDaemon.find_or_refuse = lambda _: None
os.geteuid = lambda: 1000
prepare.pulumi = lambda: None
prepare.authority = lambda _: print("file checked", flush=True)
lifecycle.pulumi = lambda *_, **__: print("pulumi up") or 130
sys.exit(cli.main(sys.argv[1:]))
"""
LAB_FILE = "config:\n  cloudlet:phones: {phone-1: {address: 10.213.1.11}}\n"
INSTALLS = "mkdir -p .cloudlet; touch .cloudlet/toolchain"
# As Go, it has a process of its own.
BUILDS = "sleep 300 & touch building; wait"
QUEUE = "sleep 0.1\n" * 3000


def after(file):
    return f"until [ -e {file} ]; do sleep 0.02; done"


@pytest.fixture
def up(tmp_path):
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet\nruntime: python\n")
    for name, text in {
        "docker": "touch docker-asked; exit 1",
        "sudo": '[ "$1" = -v ] && echo Password:',
    }.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)

    def start(lab="dev", *, pulumi=INSTALLS, phones="true", **variables):
        if not (file := tmp_path / f"Pulumi.{lab}.yaml").exists():
            file.write_text(LAB_FILE)
        path = {"PATH": f"{tmp_path}:/usr/bin:/bin", "PYTHONPATH": str(ROOT)}
        return subprocess.Popen(
            [sys.executable, "-c", CLOUDLET, "up", "--stack", lab],
            cwd=tmp_path,
            env={**path, "PULUMI": pulumi, "PHONES": phones, **variables},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.default_int_handler),  # noqa: PLW1509
        )

    return start


def printed(process):
    """The output ends only when the installer and its processes have ended."""
    return process.communicate(timeout=60)[0].splitlines()


def test_sudo_asks_first_then_pulumi_and_phones_come_together_and_only_once(up) -> None:
    pulumi = f"touch building; {after('booted')}; {INSTALLS}"
    assert printed(up(pulumi=pulumi, phones=f"{after('building')}; touch booted")) == [
        "lab: the simulator needs root here, so sudo may ask for your password",
        "Password:",
        "step 1 of 2: Pulumi, and meanwhile Docker and the simulated phones",
        "phones start",
        "step 2 of 2: the swarm and its stacks",
        "file checked",
        "pulumi up",
    ]
    assert printed(up(pulumi="echo again")) == ["file checked", "phones start", "pulumi up"]


def test_the_sources_of_pulumi_are_deleted_only_after_a_whole_build(up, tmp_path) -> None:
    sources = tmp_path / ".cloudlet/cache/pulumi-cli"
    sources.mkdir(parents=True)
    printed(up(pulumi="false"))
    assert sources.exists()
    printed(up())
    assert not sources.exists()


def test_a_computer_without_a_usable_docker_is_refused_before_the_installation(up, tmp_path):
    process = up(DOCKER_HOST=f"unix://{tmp_path}/missing.sock")
    cause, alternative = printed(process)
    assert "no Docker engine answers" in cause
    assert "preview" in alternative
    assert process.returncode == 1
    assert not (tmp_path / ".cloudlet/toolchain").exists()


def test_a_real_lab_needs_neither_docker_nor_sudo(up, tmp_path) -> None:
    steps = ["step 1 of 2: Pulumi", "step 2 of 2: the swarm and its stacks"]
    assert printed(up("school")) == [*steps, "file checked", "pulumi up"]
    assert not (tmp_path / "docker-asked").exists()


def test_a_file_with_new_names_is_checked_before_phones_start(up, tmp_path) -> None:
    (tmp_path / "Pulumi.dev.yaml").write_text(LAB_FILE + "  cloudlet:names: {}\n")
    lines = printed(up())
    assert lines[0] == "Docker checked"
    assert lines[3:] == ["file checked", "phones start", "pulumi up"]


def test_a_failure_of_the_simulator_ends_the_installer(up) -> None:
    process = up(pulumi=BUILDS, phones=f"{after('building')}; false")
    assert (printed(process)[-1], process.returncode) == ("lab: no image", 1)


@pytest.mark.parametrize("lab", ["dev", "school"])
def test_a_failure_of_the_installer_ends_the_simulator_and_up(up, lab) -> None:
    process = up(lab, pulumi="echo no disk; exit 1", phones=QUEUE)
    lines = printed(process)
    assert ("no disk" in lines, "file checked" in lines, process.returncode) == (True, False, 1)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP, signal.SIGKILL])
def test_nothing_outlives_an_interrupted_up_and_the_next_one_goes_on(up, tmp_path, number) -> None:
    # A thread may start one more command in the moment of the signal, but not its whole queue.
    process = up(pulumi=BUILDS, phones=f"{after('building')}; exec sleep 300 >booting\n{QUEUE}")
    deadline = time.monotonic() + 60
    while not (tmp_path / "booting").exists() and time.monotonic() < deadline:
        time.sleep(0.02)
    os.killpg(process.pid, number)
    assert "Traceback" not in "".join(printed(process))
    assert process.returncode == (130 if number == signal.SIGINT else -number)
    assert printed(up())[-1] == "pulumi up"
