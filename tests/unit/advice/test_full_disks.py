"""A step that has failed on a full disk is repeated once there is room."""

import pytest

from components.remote import shell
from components.remote.ssh import PhoneError
from components.storage.failover import failover_package
from tests.support.fake_phone import calling
from tests.support.scripted_lab import IMAGE

pytestmark = pytest.mark.integration


def fill(file):
    """Returns the function that makes room."""
    file.parent.mkdir(parents=True, exist_ok=True)
    file.symlink_to("/dev/full")
    return file.unlink


def test_a_new_version_starts_once_there_is_room_to_record_it(lab):
    make_room = fill(lab.files().with_name("cloudlet.images.part"))
    lab.releases.publish(IMAGE)
    lab.describe(tag="1.1.0")
    assert "check that the disk or store is not full" in lab.refuses("make up")
    assert (lab.serves(), [*lab.files().glob("schema-*")]) == (("b", 5), [])
    make_room()
    lab.type("make up")
    assert "1.1.0" in lab.files().with_name("cloudlet.images").read_text()
    assert lab.serves() == ("b", 5)


def test_a_take_over_waits_for_an_absent_phone_once_it_can_note_that(lab):
    make_room = fill(lab.machines["a"].root.with_name("cloudlet-image-records") / "awaited.new")
    lab.has_new_router, lab.off, lab.removed = True, {"b"}, {"b"}
    with pytest.raises(PhoneError, match="check that the disk is not full"):
        lab.take_over()
    make_room()
    assert (lab.take_over(), lab.tasks) == (1, {})
    lab.off = lab.removed = set()
    lab.type("make up")
    assert lab.serves() == ("b", 5)


def call(phone, script, commands, **settings):
    return phone.sh(phone.text(calling(shell.script(script, settings), commands)))


def test_a_stores_rows_are_set_aside_once_they_fit(lab):
    machine = lab.machines["b"]
    for row in "01":
        machine.fake.write(f"run/cloudlet-failover/app/store/live/app_data/_data/row-{row}", row)
    machine.fake.write("var/lib/docker/cloudlet-failover/app.btrfs", "")
    step = (
        machine.fake,
        "stores.sh",
        "ensure_mounted() { :; }; START_SECONDS=0; dissolve app app_data",
    )
    machine.backups.runs()
    machine.has_free(0)
    assert "aside; check that the disk is not full" in call(*step).stderr
    machine.has_free(5000)
    lab.type(f"make restore VOLUMES={call(*step).stdout.split()[1]}")
    assert (lab.serves(), lab.all_rows()) == (("b", 2), [2, 2, 5])


def test_the_old_failover_program_stays_until_the_new_one_fits(phone):
    phone.write(old := "var/lib/cloudlet-failover/failover/old.py", "old")
    for name, body in {"tar": "exit 1", "python3": "", "sync": ""}.items():
        phone.program(name, body)
    step, package = (phone, "failover_setup.sh", "put_package"), failover_package.archive()
    assert "disk is not full" in call(*step, PACKAGE=package).stderr
    assert phone.read(old) == "old"
    phone.place_of("tar").unlink()
    assert call(*step, PACKAGE=package).returncode == 0
    assert [len([*phone.root.rglob(it)]) for it in ("old.py", "agent.py")] == [0, 1]
