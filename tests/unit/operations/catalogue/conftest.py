import pytest

from cloudlet.operations.configuration import image_tags
from components.compose.image_references import tag_of
from components.images.versions.image_lock import Locked
from components.images.versions.version_choice import VersionChoice


@pytest.fixture(autouse=True)
def platforms(monkeypatch):
    """The builds of every image, so that no test asks a registry on the internet."""
    builds = ["linux/amd64", "linux/arm64"]
    monkeypatch.setattr(
        image_tags, "resolve", lambda *_: Locked(digest="sha256:0", platforms=tuple(builds))
    )
    monkeypatch.setattr(
        image_tags, "newer", lambda image, *_: VersionChoice(tag=tag_of(image), digest="sha256:0")
    )
    return builds
