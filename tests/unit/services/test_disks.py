"""A service waits for its disk, and nothing restarts for that alone."""

import pytest

from components.remote import shell
from components.services import disks
from components.services.specs import disk_marks
from components.services.specs.drift import changed_keys


def spec(source="/mnt/usb", image="web:1", replicas=1):
    container = {"Image": image, "Mounts": [{"Type": "bind", "Source": source, "Target": "/d"}]}
    mode = {"Replicated": {"Replicas": replicas}}
    return {"Name": "app_web", "Mode": mode, "TaskTemplate": {"ContainerSpec": container}}


def sent(monkeypatch, wanted, running, **phones):
    monkeypatch.setattr(disks, "_query_phones", lambda *_: {k: [it] for k, it in phones.items()})
    return disks.guarded(None, wanted, running)


@pytest.mark.parametrize(
    ("phones", "points"),
    [
        ({"a": "disk /mnt/usb", "b": "none", "c": "empty"}, {"/mnt/usb"}),
        ({"a": "missing /mnt/usb"}, {"/mnt/usb"}),
        ({"a": "disk /mnt/usb", "b": "files"}, set()),
        ({"a": "files"}, set()),
    ],
)
def test_a_new_service_waits_for_a_disk_unless_a_phone_has_its_data_elsewhere(
    monkeypatch, phones, points
):
    guarded = sent(monkeypatch, spec(), None, **phones)
    assert disk_marks.mount_points(guarded) == points
    assert not changed_keys(spec(), guarded)


@pytest.mark.parametrize("phones", [{}, {"a": "empty"}, {"a": "files"}])
def test_an_update_while_the_disk_or_its_phone_is_away_keeps_the_guard(monkeypatch, phones):
    running = disk_marks.with_marks(spec(), ["/mnt/usb"])
    updated = sent(monkeypatch, spec(image="web:2"), running, **phones)
    assert disk_marks.mounts_of(updated) == disk_marks.mounts_of(running)
    assert not disk_marks.mount_points(sent(monkeypatch, spec("/srv/a"), running, **phones))


@pytest.mark.parametrize("points", [[], ["/mnt/usb"]])
def test_scaling_restarts_no_task_of_an_older_or_a_guarded_service(monkeypatch, points):
    running = disk_marks.with_marks(spec(), points)
    scaled = sent(monkeypatch, spec(replicas=2), running, a="disk /mnt/usb")
    assert scaled["TaskTemplate"] == running["TaskTemplate"]


@pytest.mark.parametrize(
    ("line", "words"), [("empty", "/etc/fstab"), ("unmarked /mnt/usb", "is read-only")]
)
def test_a_folder_that_cannot_be_guarded_gets_a_warning(monkeypatch, line, words):
    said = []
    monkeypatch.setattr(disks, "echo_once", said.append)
    sent(monkeypatch, spec(), None, a=line)
    assert words in said[0]


@pytest.mark.integration
def test_the_phone_marks_a_mounted_disk_and_never_its_empty_mount_point(phone):
    top = phone.root / "mnt"
    for name in ("my card/photos", "usb", "ram", "plain"):
        (top / name).mkdir(parents=True)
    (top / "my card/.cloudlet-disk").symlink_to("/")
    phone.write("mounts", f"/dev/a / ext4\n/dev/b {top}/my\\040card vfat\nnone {top}/ram tmpfs\n")
    phone.write("etc/fstab", f"#a {top}/plain ext4\nUUID=1 {top}/usb/ ext4\nno {top}/ram tmpfs\n")
    paths = "\n".join(f"{top}/{it}" for it in ("my card/photos", "usb", "ram", "plain", "usb2"))
    script = phone.text(shell.script("disks.sh", {"PATHS": paths}))
    done = phone.sh(script.replace("/proc/mounts", f"{phone.root}/mounts"))
    assert done.stdout.splitlines() == [
        *(f"disk {top}/my card", f"missing {top}/usb", "empty", "empty", "none")
    ]
    (mark,) = top.glob("*/.cloudlet-disk")
    assert (mark.parent.name, mark.is_symlink()) == ("my card", False)
