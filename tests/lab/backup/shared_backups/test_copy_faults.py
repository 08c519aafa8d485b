"""No fault during a copy stops the schedule, freezes a service, or hides the good copies."""

import re
import secrets
import shlex
import time
from contextlib import ExitStack, contextmanager

import pytest

from components.remote import shell
from components.storage.backups import backup_keys
from tests.support.backup_phone import key_of
from tests.support.lab import phones, power
from tests.support.lab.copies import (
    BESIDE,
    BOTH,
    COPIES_DIR,
    COPY_SECONDS,
    HOLDER,
    KEEPER,
    KEPT,
    MOVED,
    PASSWORD,
    VOLUME,
    copy,
    empty,
    failure,
    listed,
    make_due,
    note,
    restore,
    write,
)
from tests.support.lab.harness import wait_for
from tests.support.lab.orders import CONTAINER, DATABASE, STORAGE
from tests.support.lab.power import FAULTS
from tests.support.lab.volume_data import VOLUMES

pytestmark = pytest.mark.slow

READER = "/run/read_copies.sh"
COPIES = f"sh {READER}"
# Far more than restic's buffers hold.
MEGABYTES = 200
# With cgroups v1, no signal ends a paused process, so the simulated phone could not lose its power.
THAW = "find /sys/fs/cgroup/ -mindepth 3 -name freezer.state -exec sh -c 'echo THAWED >$0' {} ';'"


@contextmanager
def edited(lab, phone, name, expression):
    """Changes one of the phone's files for copies with sed, until the block ends."""
    file = f"{COPIES_DIR}/{name}"
    lab.on(phone, f"cp -p {file} {file}.saved && sed -i '{expression}' {file}")
    try:
        yield
    finally:
        lab.on(phone, f"mv {file}.saved {file}")


def with_one_keeper(lab, phone):
    """As in a lab of two phones, no second place makes up for a fault of the first one."""
    return edited(lab, phone, "places", f"/^{KEEPER} /!d")


@pytest.fixture(scope="class")
def notes(lab):
    """The volume has one copy, with the note `first`."""
    script = shell.script("read_copies.sh", backup_keys.lent([PASSWORD]))
    for phone in (HOLDER, KEEPER):
        lab.on(phone, f"printf %s {shlex.quote(script)} >{READER}")
    phones.switch(lab, HOLDER, "stop", "cloudlet-copies")
    for phone in lab.value("phones"):
        lab.on(phone, f"rm -rf {KEPT}/{VOLUME}")
    lab.on(HOLDER, f"docker volume create {MOVED}")
    empty(lab)
    write(lab, "first")
    with with_one_keeper(lab, HOLDER):
        copy(lab)
        yield lab


def is_paused(lab, phone=HOLDER):
    return bool(lab.on(phone, "docker ps -q -f status=paused"))


@contextmanager
def large_copy(lab, phone=HOLDER, volume=VOLUME):
    """A scheduled copy whose first megabytes have arrived. Yields the path of its large file."""

    def arrived():
        return int(lab.on(KEEPER, f"du -sm {KEPT}/{volume} || echo 0").split()[0])

    file = f"{VOLUMES}/{volume}/_data/large"
    lab.on(phone, f"head -c {MEGABYTES}M /dev/urandom >{file}")
    before = arrived()
    make_due(lab, phone, volume)
    try:
        assert wait_for(lambda: arrived() > before + 4, COPY_SECONDS, pause=0.2)
        yield file
    finally:
        lab.on(phone, f"rm -f {file}")


class TestOlderCopies:
    """The lab keeps one copy, so two more would push a good one out."""

    def test_a_set_aside_volume_is_not_copied(self, notes):
        assert MOVED not in notes.on(HOLDER, f"ls {COPIES_DIR}/status")
        assert MOVED not in notes.on(KEEPER, f"ls {KEPT}")

    def test_damage_of_the_same_size_leaves_a_good_copy_that_its_time_restores(self, notes):
        trash = secrets.token_hex(3)[: len("first")]
        write(notes, trash)
        for _ in range(2):
            copy(notes)
        restore(notes, "--at", listed(notes)[-1][0]).ok()
        assert note(notes) == "first 70:71"
        assert notes.on(HOLDER, f"ls -A {BESIDE}/_data") == "note\n"
        assert notes.on(HOLDER, f"grep -hx {trash} {BESIDE}.moved-*/_data/note") == f"{trash}\n"
        assert "no backup is that old" in restore(notes, "--at", "2d").output

    def test_an_emptied_volume_keeps_its_last_good_copy_and_the_status_names_it(self, notes):
        write(notes, "precious")
        copy(notes)
        empty(notes)
        for _ in range(2):
            copy(notes)
        status = notes.operations("status").output
        (made,) = re.findall(rf"lost more than half .* VOLUMES={VOLUME} AT=(\S+)`", status)
        restore(notes, "--at", made).ok()
        assert note(notes) == "precious 70:71"
        assert f"{VOLUME}: lost more than half" not in notes.operations("status").output

    def test_a_copy_comes_back_from_a_locked_repository(self, notes):
        write(notes, "locked")
        copy(notes)
        write(notes, "later")
        locks = f"{KEPT}/{VOLUME}/locks"
        key = key_of(VOLUME, PASSWORD)
        restic = f"RESTIC_PASSWORD={key} restic --no-cache --repo {KEPT}/{VOLUME}"
        notes.on(
            KEEPER,
            f"""{restic} prune >/dev/null 2>&1 &
            until ls {locks} | grep -qv tmp; do :; done
            kill -9 $! && chown -R cloudlet-copies {locks}""",
        )
        try:
            # This copy waits half a minute for the lock.
            make_due(notes)
            restore(notes).ok()
            assert note(notes) == "locked 70:71"
            assert "its copies are locked" in failure(notes)
        finally:
            notes.on(KEEPER, f"rm {locks}/*")
        copy(notes)


@contextmanager
def held_in_its_pause(lab):
    """A scheduled copy that has paused the service, and does not get on."""
    with edited(lab, HOLDER, "copies.sh", "s/^keep_changes() {$/& sleep 600;/"):
        make_due(lab)
        assert wait_for(lambda: is_paused(lab), COPY_SECONDS, pause=0.2)
    yield


def backups_of(lab):
    return [line for line in lab.on(HOLDER, f"{COPIES} list {VOLUME}").splitlines() if line]


class TestKilledPrograms:
    def test_a_killed_first_pass_has_paused_nothing_and_is_no_backup(self, notes):
        before = backups_of(notes)
        with large_copy(notes):
            assert not is_paused(notes)
            notes.on(HOLDER, "pkill -9 -x restic")
            assert failure(notes)
        assert backups_of(notes) == before
        copy(notes)

    def test_a_copy_that_is_killed_in_its_pause_leaves_no_service_paused(self, notes):
        before = backups_of(notes)
        with held_in_its_pause(notes):
            phones.switch(notes, HOLDER, "stop", "cloudlet-copies")
            assert wait_for(lambda: not is_paused(notes), 10)
        assert backups_of(notes) == before
        with held_in_its_pause(notes):
            notes.on(HOLDER, "systemctl kill --signal KILL cloudlet-copies")
            assert is_paused(notes)
            assert failure(notes) == ""
            assert not is_paused(notes)

    def test_a_power_cut_in_the_pause_lists_no_backup_and_the_next_one_works(self, notes):
        before = backups_of(notes)
        with held_in_its_pause(notes):
            notes.on(HOLDER, THAW)
            power.cut_power([HOLDER])
        assert notes.on(KEEPER, f"{COPIES} list {VOLUME}").count(" phone-3 ") == len(before)
        power.switch_on(HOLDER)
        notes.on(HOLDER, f"printf %s {shlex.quote(shell.script('read_copies.sh'))} >{READER}")
        assert failure(notes) == ""
        assert wait_for(lambda: notes.on(HOLDER, "docker ps -q -f name=notes_pad"), 120)
        assert not is_paused(notes)
        snapshots = notes.on(KEEPER, f"ls {KEPT}/{VOLUME}/snapshots").split()
        assert len(snapshots) == 2 * len(backups_of(notes))

    def test_a_killed_schedule_goes_on_and_a_killed_restore_never_looks_complete(self, notes):
        with large_copy(notes) as file:
            notes.on(HOLDER, "systemctl kill --signal KILL cloudlet-copies")
            assert failure(notes) == ""
            checksum = notes.on(HOLDER, f"md5sum {file}")
        bring = f"{COPIES} bring {VOLUME} notes"
        notes.on(
            KEEPER,
            f"""setsid {bring} >/dev/null 2>&1 &
            until [ -s {BESIDE}/cloudlet.part.*/files/large ]; do sleep 0.1; done
            kill -9 -$!""",
        )
        try:
            lines = notes.operations("volumes").ok().output.splitlines()
            rows = [line.split()[:2] for line in lines]
            assert [VOLUME, KEEPER] not in rows
            assert [f"{VOLUME}.incomplete", KEEPER] in rows
            staged = notes.on(KEEPER, f"{bring} && md5sum {BESIDE}/cloudlet.new/large")
            assert staged.split()[0] == checksum.split()[0]
        finally:
            notes.on(KEEPER, f"docker volume rm {VOLUME}")
            # Later scenarios would pass the large copy on to the second keeper.
            notes.on(KEEPER, f"rm -rf {KEPT}/{VOLUME}")
        copy(notes)


class TestFaultyPlaces:
    def test_a_read_only_place_is_named_as_such(self, notes):
        folder = f"{KEPT}/{VOLUME}"
        notes.on(KEEPER, f"mount --bind -o ro {folder} {folder}")
        try:
            began = time.monotonic()
            make_due(notes)
            reason = failure(notes)
            print(f"named after {time.monotonic() - began:.0f} s")
        finally:
            notes.on(KEEPER, f"umount {folder}")
        assert reason.endswith("so its disk is read-only or damaged")
        copy(notes)

    def test_a_damaged_snapshot_is_named_and_hides_no_other(self, notes):
        before, file = backups_of(notes), f"{KEPT}/{VOLUME}/snapshots/{'ab' * 32}"
        notes.on(KEEPER, f"head -c 500 /dev/urandom >{file} && chmod 644 {file}")
        try:
            unread, *listed = backups_of(notes)
            assert "delete the file snapshots/abababab*" in unread
            assert listed == before
            write(notes, "beside-damage")
            make_due(notes)
            assert "delete the file snapshots/abababab*" in failure(notes)
            write(notes, "later")
            restore(notes).ok()
            assert note(notes) == "beside-damage 70:71"
        finally:
            notes.on(KEEPER, f"rm {file}")
        copy(notes)


def runs_backup_command(lab):
    return "pg_basebackup" in lab.on(STORAGE, f"docker top {CONTAINER} -o pid,comm")


class TestABrokenConnection:
    """The keeper leaves the wifi during two copies: one of a volume's files, and one that the
    database's command makes."""

    @pytest.fixture(scope="class")
    @classmethod
    def outage(cls, notes):
        """Closing it ends the outage."""
        with (
            with_one_keeper(notes, STORAGE),
            # As short as for a paused service, which is longer than ssh's own timeout.
            edited(notes, STORAGE, "volume.sh", "s/^LONG_STALL=.*/LONG_STALL=60/"),
            ExitStack() as faults,
        ):
            faults.enter_context(large_copy(notes, STORAGE, DATABASE))
            # The first copy must not end while the second one starts.
            faults.enter_context(FAULTS.split(KEEPER, STORAGE))
            faults.enter_context(large_copy(notes))
            faults.enter_context(FAULTS.wifi(KEEPER))
            yield faults

    def test_a_volume_that_was_never_copied_has_no_copies(self, notes):
        assert notes.on(HOLDER, f"{COPIES} newest never_copied") == ""

    def test_no_service_is_paused_meanwhile(self, notes, outage):
        assert not is_paused(notes)
        assert not is_paused(notes, STORAGE)
        assert runs_backup_command(notes)

    def test_a_place_that_does_not_answer_is_not_one_without_copies(self, notes, outage):
        reason = f"cannot read the copies of {VOLUME} on {KEEPER}: it does not answer"
        assert notes.on(HOLDER, f"! {COPIES} newest {VOLUME} 2>&1").strip() == reason
        refused = restore(notes)
        assert refused.status == 1
        assert reason in refused.output

    def test_the_copies_end_and_the_services_go_on(self, notes, outage):
        assert failure(notes) == f"{KEEPER}: the connection broke"
        assert failure(notes, STORAGE, DATABASE) == f"{KEEPER}: the connection broke"
        assert not is_paused(notes)
        assert not runs_backup_command(notes)

    def test_the_schedule_goes_on_when_the_keeper_is_back(self, notes, outage):
        outage.close()
        assert wait_for(lambda: "unread" not in notes.on(HOLDER, f"{COPIES} list {VOLUME}"), 60)
        copy(notes, BOTH)
