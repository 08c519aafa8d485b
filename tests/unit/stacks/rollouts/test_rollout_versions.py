"""Which changes give a service a new version, which a failure rolls back."""

import pytest

from components.stacks.rollouts.rollout_changes import is_new_version


def version(image="web:1", replicas=1, digest="same"):
    return {"spec_digest": digest, "spec": {"TaskTemplate": {"Image": image}, "Mode": replicas}}


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        (version(), version(), False),
        (version(), version(replicas=9), False),
        (version(), version(digest="other"), False),
        ({"spec_digest": "same"}, version(), True),
        (version(), version("web:2"), True),
        (version(), version("web:2", digest="other"), True),
    ],
    ids=["unchanged", "scaled", "new dependency", "first release", "converted", "edited"],
)
def test_a_handover_alone_is_no_version_to_roll_back(before, after, expected):
    assert is_new_version(before, {**after, "handover": {"is_forced": True}}) is expected
