"""A phone dies with its volume, and the last phone of the lab restores the copy that it keeps."""

import pytest

from tests.support.file_trees import facts, write
from tests.support.lab import copies, volume_data
from tests.support.lab.copies import HOLDER, KEEPER
from tests.support.lab.orders import DATABASE, STORAGE, order, orders
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow


class TestADeadPhone:
    @pytest.fixture(scope="class")
    @classmethod
    def copied(cls, lab):
        """The orders in the last copy. Afterwards, the database returns to its phone."""
        phones = lab.value("phones")
        order(lab, 2)
        before = orders(lab)
        copies.copy(lab, [(STORAGE, DATABASE)])
        lab.lab("kill", STORAGE).ok()
        yield before
        lab.lab("start", STORAGE).ok()
        phones[HOLDER]["labels"] = dict(phones[STORAGE]["labels"])
        change_settings(lab, phones=phones)
        lab.up().ok()
        lab.operations("move", DATABASE, STORAGE).ok()
        copies.copy(lab, copies.BOTH)

    def test_cp_copies_nothing_in_or_out(self, lab, copied, tmp_path):
        write(tmp_path, {"here/file": b"new"})
        (tmp_path / "back").mkdir()
        for sides in ((tmp_path / "here", f"{DATABASE}:/"), (f"{DATABASE}:/", tmp_path / "back")):
            refused = lab.operations("cp", *map(str, sides))
            assert refused.status == 1, refused.output
            assert f"{DATABASE} is on {STORAGE}" in refused.output
        assert volume_data.holders(lab, DATABASE, [HOLDER, KEEPER]) == []
        assert facts(tmp_path / "back") == {}

    def test_the_last_phone_gets_its_label_and_its_data(self, lab, copied):
        phones = lab.value("phones")
        change_settings(
            lab, phones={HOLDER: phones[HOLDER] | {"labels": phones[STORAGE]["labels"]}}
        )
        said = lab.up().ok().output
        assert f"{DATABASE} was on {STORAGE} only. {HOLDER} now has its newest backup, " in said
        assert orders(lab, HOLDER) == copied
