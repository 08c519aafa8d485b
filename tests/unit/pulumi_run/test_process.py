"""Pulumi as a child process: exit codes, signals, and two runs that start at once."""

import os
import shutil
import signal
import subprocess
import sys

import pytest

from cloudlet import lifecycle
from cloudlet.operations.plan import preview
from tests.support import scripted_pulumi

pytestmark = pytest.mark.integration

UP = [sys.executable, "-m", "cloudlet", "pulumi", "up"]
# Pulumi takes its lock after a while.
LOCKS_LATE = """
echo started; sleep 0.5
locks=state/.pulumi/locks/organization/cloudlet/dev
mkdir -p $locks; echo "{\\"pid\\": $$}" >lock; mv lock $locks/1.json; read -r line
"""


@pytest.fixture
def pulumi(tmp_path, monkeypatch):
    def install(script):
        scripted_pulumi.install(tmp_path, monkeypatch, f"#!/bin/sh\n{script}")

    return install


def started():
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    return subprocess.Popen(UP, text=True, process_group=0, **pipes)


@pytest.mark.parametrize(
    ("script", "status"),
    [("exit 3", 3), ("kill -9 $$", 137), ("kill $PPID; exec sleep 30", 143)],
    ids=["fails", "is killed", "ends with cloudlet"],
)
def test_the_exit_code_is_pulumis(pulumi, script, status):
    pulumi(script)
    assert lifecycle.deploy("dev") == status


def test_ctrl_c_waits_until_pulumi_has_ended_in_order(pulumi, tmp_path):
    pulumi("kill -INT $PPID; sleep 0.5; touch ended")
    assert lifecycle.deploy("dev") == 130
    assert (tmp_path / "ended").exists()


def test_a_run_that_may_not_start_fails_like_any_other(pulumi, tmp_path, capsys):
    pulumi("exit 0")
    (tmp_path / "Pulumi.dev.yaml").write_text("config:\n\ta: b\n")
    assert lifecycle.deploy("dev") == 1
    assert "line 2: a tab" in capsys.readouterr().err


def test_a_second_run_checks_the_lock_only_after_the_first_has_taken_it(pulumi):
    pulumi(LOCKS_LATE)
    with started() as first:
        assert first.stdout.readline() == "started\n"
        with started() as second:
            assert "another command is changing the lab dev" in second.communicate(timeout=60)[1]


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGTERM])
def test_a_first_run_that_ends_without_a_lock_is_not_waited_for(pulumi, how):
    pulumi("echo started; read -r line")
    with started() as first:
        assert first.stdout.readline() == "started\n"
        first.send_signal(how)
        with started() as second:
            assert second.communicate(timeout=60)[0] == "started\n"


def test_a_daemon_that_keeps_the_output_open_is_not_waited_for(pulumi):
    pulumi("sleep 600 &")
    with started() as run:
        try:
            assert run.wait(60) == 0
        finally:
            os.killpg(run.pid, signal.SIGKILL)


def test_pulumi_ends_in_order_although_the_reader_of_the_output_is_gone(pulumi):
    """Ctrl-C also ends the `tee` of `up | tee log`."""
    pulumi("read -r line; seq 50000 && exit 3")
    with started() as run:
        run.stdout.close()
        run.stdin.close()
        assert (run.stderr.read(), run.wait(60)) == ("", 3)


@pytest.mark.parametrize("how", [signal.SIGHUP, signal.SIGTERM])
def test_a_command_that_is_ended_during_a_preview_does_not_go_on(pulumi, how):
    """After a failed preview, `up` would remove stacks without its question."""
    pulumi(f"kill -{how:d} $PPID; exec sleep 30")
    before = signal.signal(how, signal.SIG_DFL)
    try:
        with pytest.raises(SystemExit, match=str(128 + how)):
            preview.run("dev")
    finally:
        signal.signal(how, before)


@pytest.mark.parametrize("end", ["exit 1", "kill $PPID; wait"])
def test_a_run_that_fails_or_is_ended_leaves_no_plugin(pulumi, tmp_path, end):
    (tmp_path / "pulumi-resource-x").symlink_to(shutil.which("sh"))
    pulumi(f"setsid ./pulumi-resource-x -c 'echo started; sleep 9; echo left >&2' & read a; {end}")
    with started() as run:
        assert run.stdout.readline() == "started\n"
        assert run.communicate(timeout=60)[1] == ""


def output_of(*arguments, folder=None, **variables):
    command = [*UP[:-1], *arguments]
    done = subprocess.run(
        command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, check=False
    )
    return done.stdout + done.stderr


@pytest.mark.parametrize("start", ["..", "."], ids=["from here", "from the project"])
def test_relative_paths_in_pulumis_variables_work_in_a_subfolder(pulumi, tmp_path, start):
    variables = {
        "PULUMI_BACKEND_URL": "file://{}/state?no_tmp_dir=1",
        "PULUMI_CONFIG_PASSPHRASE_FILE": "{}/phrase",
        "PULUMI_OPTION_CONFIG_FILE": "{}/Pulumi.dev.yaml",
    }
    pulumi(f"printenv {' '.join(variables)}")
    (tmp_path / "phrase").touch()
    given = {name: it.format(start) for name, it in variables.items()}
    seen = output_of("up", folder=tmp_path / "stacks", **given)
    assert seen.split() == [it.format(tmp_path) for it in variables.values()]


def test_a_backend_that_cannot_be_made_is_named(pulumi):
    pulumi("exit 0")
    told = output_of("up", PULUMI_BACKEND_URL="file://./Pulumi.yaml/state")
    assert told.endswith("Not a directory; correct its permissions, or PULUMI_BACKEND_URL\n")


def test_a_mistyped_config_file_is_named(pulumi):
    pulumi("exit 0")
    assert "hom.yaml: correct --config-file" in output_of("preview", "--config-file=hom.yaml")


def test_pulumis_help_needs_no_lab(pulumi):
    pulumi('echo "$@"')
    assert output_of("up", "--stack=none", "--help") == "up --stack=none --help\n"


def test_a_value_after_two_dashes_stays_the_last_argument(pulumi):
    pulumi('echo "$@"')
    assert output_of("config", "set", "a", "--", "-h") == "config set a --stack dev -- -h\n"
