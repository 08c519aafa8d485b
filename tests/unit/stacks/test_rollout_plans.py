"""What a plan says before a service is updated."""

from collections.abc import Iterator
from typing import Any

import pytest
from fake_manager import ACCESS, talking
from pulumi.output import Unknown

from components.stacks.rollout import RolloutProvider

VOLUME = {"Type": "volume", "Source": "wiki_data", "Target": "/data"}
NO_WAY_BACK = (
    "wiki_db: if its new image changes the data in wiki_data, that data will not roll back; "
    "run `make backup` before such an update"
)


@pytest.fixture(autouse=True)
def talk(monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    yield from talking(monkeypatch)


def props(digest: str, image: Any = "db:1", **container: Any) -> dict[str, Any]:
    spec = {
        "Name": "wiki_db",
        "Mode": {"Replicated": {"Replicas": 1}},
        "TaskTemplate": {"ContainerSpec": {"Image": image, **container}},
    }
    parts = Unknown() if isinstance(image, Unknown) else {"image": image.partition("@")[0]}
    known = {"service": "wiki_db", "replicas": 1, "spec_digest": digest * 16, **ACCESS}
    return known | {"spec": spec, "parts": parts}


def plan(olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
    return list(RolloutProvider().reasons(olds, news))


@pytest.mark.parametrize("image", ["db:2", "db:1@sha256:new", Unknown()])
def test_a_new_image_on_a_local_volume_names_the_backup(image):
    _change, *more = plan(props("a", Mounts=[VOLUME]), props("b", image, Mounts=[VOLUME]))
    assert more == [NO_WAY_BACK]


def test_a_service_of_the_first_release_names_the_backup_only_for_a_new_image():
    olds = props("a")
    del olds["spec"]
    assert NO_WAY_BACK in plan(olds, props("b", "db:2", Mounts=[VOLUME]))
    assert NO_WAY_BACK not in plan(olds, props("b", "db:1@sha256:same", Mounts=[VOLUME]))


@pytest.mark.parametrize(
    "mount",
    [
        VOLUME | {"ReadOnly": True},
        VOLUME | {"VolumeOptions": {"DriverConfig": {"Options": {"type": "nfs"}}}},
        VOLUME | {"VolumeOptions": {"DriverConfig": {"Options": {"type": "tmpfs"}}}},
        {"Type": "volume", "Target": "/cache"},
        {"Type": "bind", "Source": "/srv", "Target": "/srv"},
    ],
)
def test_a_new_image_names_no_backup_if_it_writes_to_no_local_volume(mount):
    lines = plan(props("a", Mounts=[mount]), props("b", "db:2", Mounts=[mount]))
    assert lines == ["wiki_db: image db:1 → db:2"]


def test_the_same_image_names_no_backup():
    olds = props("a", Mounts=[VOLUME])
    assert NO_WAY_BACK not in plan(olds, props("b", Mounts=[VOLUME], Env=["A=1"]))
    assert plan(olds, olds | {"replicas": 2}) == ["wiki_db: 1 → 2 replicas"]
