"""Phones copy their volumes by themselves, and a service whose phone is gone finds its data."""

import pytest

from tests.support.backup_phone import key_of
from tests.support.lab import copies
from tests.support.lab.copies import COPIES_DIR, HOLDER, KEEPER, KEPT, PASSWORD
from tests.support.lab.harness import LOOPBACK, command_lines
from tests.support.lab.orders import CUSTOMER, DATABASE, STORAGE, order, orders


@pytest.mark.promise("copies")
class TestAScheduledCopy:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def copied(cls, lab):
        order(lab, 3)
        copies.copy(lab, [(STORAGE, DATABASE)])

    def test_is_on_two_other_phones_and_encrypted(self, lab):
        phones = sorted(lab.value("phones"))
        ask = f"ls {KEPT}/{DATABASE}/snapshots 2>/dev/null || true"
        assert [phone for phone in phones if lab.on(phone, ask)] == [KEEPER, HOLDER]
        for phone in phones:
            assert not lab.on(phone, f"grep -rlF {CUSTOMER} {KEPT} || true")
        assert PASSWORD not in lab.export()

    def test_is_shown_by_status_and_passes_its_test(self, lab):
        status = lab.operations("status").ok().output
        (line,) = [line for line in status.splitlines() if line.startswith(DATABASE)]
        assert f"{HOLDER}, {KEEPER}" in line
        assert f"{DATABASE}: the backup from " in lab.operations("backup-test").ok().output

    def test_comes_back_on_the_phone_that_replaces_its_own(self, lab):
        before = orders(lab)
        lab.lab("replace", STORAGE).ok()
        lab.operations("adopt", STORAGE, "--cable", f"{LOOPBACK}:2202", "--yes").ok()
        with command_lines(lab) as seen:
            said = lab.up().ok().output
        assert f"{DATABASE} was on {STORAGE} only. {STORAGE} now has its newest backup, " in said
        assert orders(lab) == before
        assert not [line for line in seen if PASSWORD in line]
        assert copies.knowing(lab, DATABASE) == [STORAGE]

    def test_is_made_by_the_new_phone_too_and_nothing_is_left_to_change(self, lab):
        copies.make_due(lab, STORAGE, DATABASE)
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
        assert copies.failure(lab, STORAGE, DATABASE) == ""


def failure_in_status(lab):
    """Lets the database's copy fail, and returns what `status` says about it."""
    copies.make_due(lab, STORAGE, DATABASE)
    assert copies.failure(lab, STORAGE, DATABASE)
    lines = lab.operations("status").ok().output.splitlines()
    return "\n".join(line for line in lines if line.startswith(f"- {DATABASE}: "))


@pytest.mark.slow
class TestTheStatus:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def copied_afterwards(cls, lab):
        """The failures last until the next good copy."""
        yield
        copies.copy(lab, [(STORAGE, DATABASE)])

    def test_names_a_full_disk_and_a_phone_that_is_off(self, lab):
        lab.on(HOLDER, f"mount -t tmpfs -o size=64k none {KEPT}")
        lab.lab("kill", KEEPER).ok()
        try:
            said = failure_in_status(lab)
        finally:
            lab.on(HOLDER, f"umount {KEPT}")
            lab.lab("start", KEEPER).ok()
        assert f"{HOLDER}: its disk is full, or would be" in said
        assert f"{KEEPER}: it does not answer" in said

    def test_names_a_wrong_password(self, lab):
        configuration = lab.config.read_bytes()
        lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "another").ok()
        try:
            assert "may still have" not in lab.up().ok().output
            keys = f"restic --no-cache --no-lock -r {KEPT}/{DATABASE} list keys"
            key = key_of(DATABASE, "another")
            assert len(lab.on(KEEPER, f"RESTIC_PASSWORD={key} {keys}").split()) == 1
            lab.on(STORAGE, f"echo a-typo >{COPIES_DIR}/keys/{DATABASE}")
            assert f"{KEEPER}: the password is wrong" in failure_in_status(lab)
        finally:
            lab.config.write_bytes(configuration)
            lab.up().ok()
