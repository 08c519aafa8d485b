import pytest

from cloudlet.operations.updates.lost_lock import downgrades
from components import compose
from components.images.image_lock import Locked


@pytest.mark.parametrize(
    ("running", "is_refused"),
    [("wiki:1.25.5", True), ("wiki:1.24.4", False), ("wiki:1.2.0", False), ("other:9.0.0", False)],
)
def test_only_a_step_back_needs_the_lock_file(running, is_refused):
    spec = compose.load(
        "services: {web: {image: 'wiki:1.24.4'}, new: {image: 'db:1'}}",
        source="wiki.yml",
        stack="wiki",
        variables={},
        read=lambda _: b"",
    )
    versions = {"wiki_web": Locked(image=running, digest="sha256:0", platforms=())}
    assert bool(downgrades({"wiki": spec}, versions)) == is_refused
