import pytest

from cloudlet.operations.configuration import image_tags
from components.images.image_lock import Locked


@pytest.fixture(autouse=True)
def platforms(monkeypatch):
    """The builds of every image, so that no test asks a registry on the internet."""
    builds = ["linux/amd64", "linux/arm64"]
    monkeypatch.setattr(
        image_tags, "resolve", lambda *_: Locked(digest="sha256:0", platforms=tuple(builds))
    )
    return builds
