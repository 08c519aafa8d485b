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


def test_the_empty_mount_points_that_each_phone_has_are_no_files(phone):
    for name in ("cdrom", "floppy", "usb"):
        for top in ("new", "used"):
            (phone.root / top / name).mkdir(parents=True)
    phone.write("used/usb/film", "")
    paths = (f"{phone.root}/{name}" for name in ("new", "used"))
    done = phone.sh(phone.text(shell.script("phone_folders.sh")), *paths)
    assert done.stdout.split() == ["empty", "filled"], done.stderr
