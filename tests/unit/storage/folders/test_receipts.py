"""A receipt allows deletions only on the computer that wrote it."""

import shutil
from types import SimpleNamespace

from components.storage.folders.kept_files import Receipt
from components.storage.folders.receipts import Receipts


def test_a_receipt_that_was_copied_to_another_computer_allows_no_deletion(tmp_path):
    folder, had = SimpleNamespace(volume="site", place="site"), {"key": ["1"]}
    own = Receipts(tmp_path / "laptop", "lab")
    own.write(folder, Receipt(had=had))
    copied = Receipts(shutil.copytree(tmp_path / "laptop", tmp_path / "desktop"), "lab")
    assert own.of_own("site").had == own.read(folder).had == had
    assert copied.of_own("site").had == copied.read(folder).had == {}
