"""No change and no command separates a service from its newest data."""

import os
import signal

import pytest

from tests.support.lab import volume_data
from tests.support.lab.harness import wait_for
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.volume_data import VOLUMES, assert_whole, pinned, reader, stack_text, writer

pytestmark = pytest.mark.slow

OLD, NEW = "phone-4", "phone-2"
# A file capability, which each change of the owner would clear.
NET_RAW = "0x0100000200200000000000000000000000000000"
QUICK = {"update_config": {"monitor": "1s"}}


def pair(volume="data", deploy=None, **keys):
    """Returns a writer and a reader of the volume. The arguments change the writer."""
    db = writer(volume, stop_grace_period="2s", deploy=QUICK | (deploy or {}), **keys)
    return {f"{volume}-db": db, f"{volume}-reader": reader(volume) | {"deploy": dict(QUICK)}}


def refused(run):
    assert run.status != 0, run.output
    assert "Traceback" not in run.output
    return run.output


@pytest.mark.promise("newest-data")
class TestAChangeAwayFromTheData:
    @pytest.fixture(scope="class")
    @classmethod
    def volume(cls, lab, own_stack):
        name = f"{own_stack.name}_data"
        volume_data.plant(lab, OLD, name)
        own_stack.write(stack_text(pair()))
        lab.up().ok()
        return name

    @pytest.fixture
    def no_task_changes(self, lab, volume):
        tasks = lab.tasks()
        yield
        assert lab.tasks() == tasks

    def test_a_new_port_is_refused(self, lab, own_stack, volume, no_task_changes):
        own_stack.write(stack_text(pair(ports=["8000:80"])))
        assert f"make move VOLUME={volume} PHONE=phone-1" in refused(lab.up())

    def test_a_constraint_is_refused(self, lab, own_stack, volume, no_task_changes):
        own_stack.write(stack_text(pair(deploy=pinned(NEW))))
        remedy = f"make move VOLUME={volume} PHONE={NEW}"
        assert remedy in lab.pulumi("preview").ok().output
        assert remedy in refused(lab.up())

    def test_a_removed_phone_is_refused(self, lab, volume, no_task_changes):
        change_settings(lab, phones={k: it for k, it in lab.value("phones").items() if k != OLD})
        assert f"the lab's file has no {OLD}" in refused(lab.up())

    def test_after_the_advised_move_up_applies_the_changes(self, lab, volume):
        marker = f"{VOLUMES}/{volume}/_data/marker"
        lab.on(OLD, f"setfattr -n security.capability -v {NET_RAW} {marker}")
        lab.operations("move", volume, NEW).ok()
        lab.up().ok()
        assert_whole(lab, NEW, volume)
        assert NET_RAW in lab.on(NEW, f"getfattr -e hex -n security.capability {marker}")
        assert lab.on(OLD, f"cat {VOLUMES}/{volume}.moved-*/_data/marker") == "precious\n"
        listed = lab.operations("volumes").ok().output
        (row,) = [line for line in listed.splitlines() if line.split()[:2] == [volume, NEW]]
        assert f"{volume}-db, {volume}-reader" in row
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def kill_move(lab, volume, phone, when):
    """Kills the move when it has printed ``when``; for "copying", in the middle of the copy."""
    has_begun = f"find {VOLUMES}/{volume}/cloudlet.part.* -name large -size +0 || true"
    with lab.start(lab.command("move", volume, phone), stderr=None) as process:
        assert process.stdout
        try:
            assert any(when in line for line in process.stdout)
            assert when != "copying" or wait_for(lambda: lab.on(phone, has_begun), 60, pause=0.1)
        finally:
            os.killpg(process.pid, signal.SIGKILL)


class TestAKilledMove:
    """Three volumes, whose moves are killed at different moments."""

    NAMES = ("early", "late", "last")

    @pytest.fixture(scope="class")
    @classmethod
    def volumes(cls, lab, own_stack):
        names = [f"{own_stack.name}_{name}" for name in cls.NAMES]
        for volume in names:
            volume_data.plant(lab, OLD, volume)
        own_stack.write(stack_text({k: it for one in cls.NAMES for k, it in pair(one).items()}))
        lab.up().ok()
        yield names
        for phone in lab.phones:
            lab.on(phone, f"rm -f {VOLUMES}/{own_stack.name}_*/_data/large")

    def fill(self, lab, phone, volume, megabytes=1):
        """Returns the checksum of a new file."""
        file = f"{VOLUMES}/{volume}/_data/large"
        return lab.on(phone, f"head -c {megabytes}m /dev/urandom >{file} && sha256sum {file}")

    def assert_arrived(self, lab, phones, checksums):
        for phone, (volume, checksum) in zip(phones, checksums.items(), strict=True):
            assert_whole(lab, phone, volume)
            assert lab.on(phone, f"sha256sum {VOLUMES}/{volume}/_data/large") == checksum
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    def test_up_starts_the_services_where_their_data_is_complete(self, lab, volumes):
        checksums = {volume: self.fill(lab, OLD, volume) for volume in volumes}
        moments = (f"stopping {volumes[0]}-reader", "adding the last changes", "starting")
        for volume, when in zip(volumes, moments, strict=True):
            kill_move(lab, volume, NEW, when)
        lab.up().ok()
        self.assert_arrived(lab, (OLD, OLD, NEW), checksums)

    def test_the_same_command_finishes_the_move(self, lab, volumes):
        target, checksums = "phone-3", {}
        cases = ((OLD, "copying", 100), (OLD, "adding the last changes", 1), (NEW, "starting", 1))
        for volume, (phone, when, megabytes) in zip(volumes, cases, strict=True):
            checksums[volume] = self.fill(lab, phone, volume, megabytes)
            kill_move(lab, volume, target, when)
            lab.operations("move", volume, target).ok()
        self.assert_arrived(lab, [target] * 3, checksums)
