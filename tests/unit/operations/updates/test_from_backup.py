"""The restore of a lost lab names a different image, and can keep the backup's."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from cloudlet.operations.configuration import lock
from cloudlet.operations.updates import from_backup
from components import compose
from components.images.versions.lock_file import LockFile, StackLock

OLD = f"web:1.0@sha256:{'a' * 64}"
_TYPE = "pulumi-python:dynamic/cloudlet:"
_SPEC = {"TaskTemplate": {"ContainerSpec": {"Image": OLD}}}
_RESOURCES = [
    {
        "type": f"{_TYPE}Compatibility",
        "inputs": {"stack": "wiki", "services": {"web": {"platforms": ["linux/arm64"]}}},
    },
    {"type": f"{_TYPE}Rollout", "inputs": {"service": "wiki_web", "spec": _SPEC}},
]
BACKUP = SimpleNamespace(state={"deployment": {"resources": _RESOURCES}})


def lab_with(image, folder, monkeypatch):
    file = compose.ComposeFile(source="s.yml", text=f"services: {{web: {{image: '{image}'}}}}")
    spec = compose.load_files([file], stack="wiki", variables={}, read=lambda _: b"")
    monkeypatch.setattr(lock, "stacks_of", lambda _lab: {"wiki": spec})
    return SimpleNamespace(stack=None, configured=SimpleNamespace(lock=folder / "lock.yml"))


def offer(lab):
    present = from_backup.named_in_files(lab)
    return from_backup.offer(BACKUP, Path("saved"), ["wiki"], present, runs=False)


def test_a_different_image_is_named_and_the_next_up_can_get_the_old_one(tmp_path, monkeypatch):
    lab = lab_with("web:2.0", tmp_path, monkeypatch)
    assert offer(lab)[1:] == [
        "- wiki_web: web:1.0 in the backup, web:2.0 now",
        "`make restore FILE=saved IMAGES=1` also brings back the images of the backup.",
    ]
    from_backup.lock_versions(lab, BACKUP, ["wiki"], lambda _line: None)
    assert from_backup.named_in_files(lab) == {"wiki_web": OLD}


@pytest.mark.parametrize("image", ["web:1.0", OLD])
def test_the_same_image_is_not_mentioned(tmp_path, monkeypatch, image):
    assert offer(lab_with(image, tmp_path, monkeypatch)) == []


def test_pinning_the_backups_images_keeps_the_time_of_the_last_rebuild(tmp_path, monkeypatch):
    lab, rebuilt = lab_with("web:2.0", tmp_path, monkeypatch), {"wiki_worker": 1000}
    lock.save(lab.stack, lab.configured, LockFile().with_own("wiki", StackLock(rebuilt=rebuilt)))
    from_backup.lock_versions(lab, BACKUP, ["wiki"], lambda _line: None)
    assert lock.load(lab.stack, lab.configured).rebuilt == rebuilt
