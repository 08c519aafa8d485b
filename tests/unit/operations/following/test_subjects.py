"""The subject of a follower's commit names each version, also one without a tag."""

import pytest

from cloudlet.operations.following.subjects import describe
from components.images.versions.image_lock import Locked
from components.images.versions.lock_file import LockFile, StackLock, write
from components.images.versions.update_record import Stage, Update

ONE, TWO = (f"sha256:{digit * 64}" for digit in "12")


def subject(**changes):
    return describe("", write(LockFile(stacks={"wiki": StackLock(**changes)})))


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        (f"a:1.0@{ONE}", f"a:1.0@{TWO}", "gets a new image of 1.0"),
        (f"a@{ONE}", f"a@{TWO}", "sha256:111111111111 → sha256:222222222222"),
        (f"@{ONE}", f"@{TWO}", "sha256:111111111111 → sha256:222222222222"),
        (f"a:1.0@{ONE}", f"a@{TWO}", "1.0 → sha256:222222222222"),
    ],
)
def test_an_update_names_the_tag_or_else_the_digest(old, new, words):
    before, after = ({"wiki_web": Locked.of(image)} for image in (old, new))
    update = Update(stage=Stage.DONE, began=1, old=before, new=after)
    assert subject(last_update=update) == f"wiki {words}"


def test_a_rollback_names_the_digest_of_an_image_without_a_tag():
    failed = {"wiki_web": Locked.of(f"a@{TWO}")}
    assert subject(failed=failed) == "wiki rolled back from sha256:222222222222"
