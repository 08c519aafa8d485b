"""The versions of single stacks in the lock file."""

import pytest

from cloudlet.operations.configuration.lock import keep_running
from components import compose
from components.images.versions import image_lock, lock_file
from components.images.versions.image_lock import Locked, LockError
from components.images.versions.lock_file import LockFile, StackLock
from components.images.versions.update_record import Stage, Update


def version(image, letter="a"):
    return Locked(image=image, digest=f"sha256:{letter * 64}", platforms=("linux/arm64",))


def stack(name, image):
    file = compose.ComposeFile(source="s.yml", text=f"services: {{web: {{image: '{image}'}}}}")
    return compose.load_files([file], stack=name, variables={}, read=lambda _: b"")


UPDATE = Update(
    stage=Stage.RESTORING,
    began=1,
    old={"wiki_web": version("web:1.0")},
    new={"wiki_web": version("web:1.1", "b")},
    volumes=["wiki_data"],
    copies={"wiki_data": "phone-1"},
    undone=2,
    set_aside={"wiki_data": "phone-2"},
    is_undo=True,
    intact=["wiki_data"],
    serving=["wiki_web"],
    pages=["https://wiki.local"],
    health_checked=["wiki_web"],
)
OWN = StackLock(
    images={"web:1.0": version("web:1.1", "b")}, update=UPDATE, last_update=UPDATE, undone=3
)
FILE = LockFile(shared={"web:1.0": version("")}, stacks={"wiki": OWN})


def test_a_later_run_reads_all_that_was_written():
    assert lock_file.read(lock_file.write(FILE), source="lock") == FILE


def test_a_stacks_version_is_for_that_stack_alone():
    assert image_lock.reference(FILE.of("wiki"), "web:1.0") == f"web:1.1@sha256:{'b' * 64}"
    assert image_lock.reference(FILE.of("blog"), "web:1.0") == f"web:1.0@sha256:{'a' * 64}"


@pytest.mark.parametrize(
    "text", ["stacks: 3", "stacks: {wiki: x}", "stacks: {wiki: {update: {stage: lost, began: 1}}}"]
)
def test_a_damaged_part_is_an_error_that_says_what_to_do(text):
    with pytest.raises(LockError, match="lock: stacks: is damaged; revert your edit"):
        lock_file.read(text, source="lock")


def test_a_plan_warns_only_of_a_version_that_is_held_back():
    own = StackLock(images={"web:1.0": version("web:1.1"), "web:2.0": version("web:1.1")})
    file = LockFile(stacks={"wiki": own})

    def warnings(image):
        specs = {"wiki": stack("wiki", image), "blog": stack("blog", "blog:1")}
        return [*lock_file.warnings(file, specs, source="lock")]

    assert warnings("web:1.0") == []
    assert warnings("web:2.0") == [
        "lock: wiki runs web:1.1 in place of web:2.0, because it was rolled back to that version; "
        "`make update APP=wiki` tries web:2.0"
    ]


def test_two_stacks_that_run_different_builds_of_one_tag_each_keep_theirs():
    specs = {name: stack(name, "web") for name in ("blog", "wiki")}
    running = {"blog_web": version("web:latest", "a"), "wiki_web": version("web:latest", "b")}
    kept = keep_running(LockFile(), specs, running)
    for name in specs:
        assert image_lock.reference(kept.of(name), "web") == running[f"{name}_web"].reference()


@pytest.mark.parametrize(("runs", "gets"), [("web:1.5", "web:1.5@"), ("web:0.9", "web:1.0")])
def test_a_lost_lock_file_does_not_take_an_update_back_nor_an_edit(runs, gets):
    kept = keep_running(LockFile(), {"wiki": stack("wiki", "web:1.0")}, {"wiki_web": version(runs)})
    assert image_lock.reference(kept.of("wiki"), "web:1.0").startswith(gets)
