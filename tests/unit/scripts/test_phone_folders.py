"""A phone says which sources of bind mounts it has."""

from components.remote import shell
from tests.support.fake_phone import FakePhone


def test_each_path_is_missing_empty_or_filled(phone: FakePhone) -> None:
    phone.write("srv/my notes/.hidden", "")
    phone.write("srv/rows", "ada\n")
    phone.write("srv/blank", "")
    (phone.root / "srv/new").mkdir()
    paths = (f"{phone.root}/srv/{name}" for name in ("my notes", "rows", "blank", "new", "gone"))
    done = phone.sh(phone.text(shell.script("phone_folders.sh")), *paths)
    assert done.stdout.split() == ["filled", "filled", "empty", "empty", "missing"], done.stderr
