"""A protected lab of the fourth release, and its backup, under today's code."""

import shutil
from contextlib import ExitStack, contextmanager

import pytest

from tests.support.lab import marker_stack, released
from tests.support.lab.harness import ROOT
from tests.support.lab.marker_stack import PROGRAM, await_standby, containers, markers, record
from tests.support.lab.protected_stack import FAULTS, read

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

# The release's whole failover program.
SHELL_PROGRAM = "/root/failover.sh"


@pytest.fixture(scope="module")
def saved(lab, tmp_path_factory):
    """A marker that the release's lab has, and its backup, too."""
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("fourth") / "code", released.FOURTH)
    marker_stack.configure(lab)
    with marker_stack.editing(lab, "ssh") as ssh:
        # Outside of both checkouts, so that both write the same path, as after `git pull`.
        ssh["privateKeyFile"] = str(shutil.copy(ROOT / ssh["privateKeyFile"], lab.folder / "key"))
    with released.at_work(code):
        lab.up().ok()
        await_standby(lab)
        marker = marker_stack.write_to_both(lab, "saved")
        lab.operations("backup", "--file", str(lab.folder / "backup"), "--yes").ok()
    for phone in lab.phones:
        lab.on(phone, f"cp {PROGRAM} {SHELL_PROGRAM}")
    # That backup has stopped Docker on a manager.
    marker_stack.until(lab, lambda: marker_stack.is_whole(lab))
    return marker


def test_an_upgrade_keeps_data_standby_and_tasks_while_a_phone_is_off(lab, saved):
    """Each phone gets newer scripts, so the upgrade ends only when that phone is back."""
    old, tasks = await_standby(lab), containers(lab)
    off = next(it for it in reversed(lab.phones) if it not in (old.home, old.standby))
    with marker_stack.switched_off(lab, off):
        marker_stack.await_manager(lab)
        assert f"{off} does not answer" in marker_stack.refused(lab.up())
        assert (record(lab)[1:3], containers(lab)) == (old[1:3], tasks)
        since = marker_stack.write_to_both(lab, "since")
    lab.up().ok()
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert (await_standby(lab)[1:3], containers(lab)) == (old[1:3], tasks)
    assert markers(lab) == {saved, since}
    assert marker_stack.problems(lab) == ""


@contextmanager
def with_the_released_program(lab, phone):
    """As a phone that `up` has not reached yet."""

    def install(file):
        marker_stack.switch_service(lab, phone, "stop", "cloudlet-failover")
        lab.on(phone, f"cp {file} {PROGRAM}")
        marker_stack.switch_service(lab, phone, "start", "cloudlet-failover")

    lab.on(phone, f"cp {PROGRAM} /root/launcher.sh")
    install(SHELL_PROGRAM)
    try:
        yield
    finally:
        install("/root/launcher.sh")


def test_two_phones_never_serve_while_old_and_new_programs_meet(lab, saved):
    """The old program is first on the standby, and after the takeover on the home."""

    def answers(phone):
        """The old program stops a task late if SSH hangs, but its fence drops all packets."""
        task = "$(docker ps -q -f name=app_db | head -n 1)"
        return bool(read(lab, phone, f"docker exec {task} ping -c 1 -W 1 127.0.0.1"))

    def has_taken_over(old):
        is_serving = answers(old.standby)
        assert not (is_serving and answers(old.home)), marker_stack.logs(lab)
        return is_serving

    def cut_off_the_home():
        old, marker = await_standby(lab), marker_stack.write_to_both(lab, "mixed")
        assert answers(old.home)
        with ExitStack() as faults:
            for other in {*lab.phones} - {old.home}:
                faults.enter_context(FAULTS.split(old.home, other))
            marker_stack.until(lab, lambda: has_taken_over(old))
        marker_stack.until(lab, lambda: record(lab)[1:3] == (old.standby, old.home))
        marker_stack.until(lab, lambda: marker_stack.is_whole(lab))
        assert {saved, marker} <= markers(lab)

    with with_the_released_program(lab, await_standby(lab).standby):
        cut_off_the_home()
        cut_off_the_home()


def test_its_backup_comes_back_on_blank_phones_and_is_protected_again(lab, saved):
    for phone in lab.phones:
        lab.lab("replace", phone).ok()
    shutil.rmtree(lab.folder / "state" / ".pulumi")
    lab.operations("restore", str(lab.folder / "backup"), "--yes").ok()
    lab.up().ok()
    assert markers(lab) == {saved}
    assert marker_stack.snapshot(lab, await_standby(lab).standby) == {saved}
