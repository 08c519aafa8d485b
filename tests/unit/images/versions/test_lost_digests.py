"""A recorded version changes only if the registry has lost it, and a locked one never does."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import nullcontext
from typing import Any

import pytest

from components.base.errors import CloudletError
from components.images.image import ImageProvider
from components.images.versions import locked_images
from components.remote.engine_api import EngineError
from components.state.state_edits import with_images_to_check
from tests.support.fake_manager import ACCESS, Manager, talking

OLD, NEW = (f"web:1@sha256:{letter * 64}" for letter in "ab")
INPUTS = {"image": "web:1", "key": "image", **ACCESS}


@pytest.fixture
def talk(monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    yield from talking(monkeypatch)


def registry(refusal: str, tag: str) -> Manager:
    """``refusal`` is its answer for the old digest; ``tag`` is what the tag means, if anything."""

    def old(_: Manager) -> dict[str, Any]:
        if refusal:
            raise EngineError("phone-1", 500, refusal)
        return {}

    present = {"Descriptor": {"digest": tag.partition("@")[2]}} if tag else None
    return Manager(**{f"distribution__{OLD}__json": old, "distribution__web:1__json": present})


@pytest.mark.parametrize(
    ("refusal", "tag", "used"),
    [
        ("", NEW, OLD),
        ("manifest unknown", NEW, NEW),
        ("no such host", NEW, NEW),
        ("no such host", OLD, OLD),
        ("no such host", "", OLD),
        ("toomanyrequests", NEW, OLD),
    ],
)
def test_after_a_restore_only_a_lost_version_is_replaced_and_named(
    talk: Any, capsys: pytest.CaptureFixture[str], refusal: str, tag: str, used: str
) -> None:
    talk(registry(refusal, tag))
    saved = {
        "type": "pulumi-python:dynamic/cloudlet:Image",
        "inputs": INPUTS,
        "outputs": {**INPUTS, "reference": OLD},
    }
    state = with_images_to_check({"deployment": {"resources": [saved]}})
    olds, provider = state["deployment"]["resources"][0]["outputs"], ImageProvider()
    assert provider.diff("web:1", olds, INPUTS).changes
    outs = dict(provider.update("web:1", olds, INPUTS).outs or {})
    assert outs["reference"] == used
    assert (f"current version, {NEW}" in capsys.readouterr().out) == (used == NEW)
    assert not provider.diff("web:1", outs, INPUTS).changes


def test_a_lost_version_of_the_lock_file_fails_unless_a_phone_has_it(
    talk: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    phone = talk(registry("manifest unknown", NEW))
    monkeypatch.setattr(locked_images, "engine", lambda _: nullcontext(phone))
    monkeypatch.setattr(locked_images.Host, "from_inputs", dict)
    props = {"images": [OLD], "logins": ["secret"], "phones": [{}], **ACCESS}
    with pytest.raises(CloudletError, match=f"no longer has {OLD}; run `make lock`"):
        locked_images.LockedImagesProvider().create(props)
    phone.answers[f"/images/{OLD}/json"] = {}
    assert locked_images.LockedImagesProvider().create(props).outs == {"images": [OLD]}
    assert "only on phones that have it already" in capsys.readouterr().out


def test_after_a_restore_the_versions_of_the_lock_file_are_checked_again(talk: Any) -> None:
    talk(registry("manifest unknown", NEW))
    props = {"images": [OLD], "logins": [""], "phones": [], **ACCESS}
    saved = {
        "type": "pulumi-python:dynamic/cloudlet:LockedImages",
        "inputs": props,
        "outputs": {"images": [OLD]},
    }
    provider = locked_images.LockedImagesProvider()
    assert not provider.diff("locked-images", saved["outputs"], props).changes
    state = with_images_to_check({"deployment": {"resources": [saved]}})
    olds = state["deployment"]["resources"][0]["outputs"]
    assert provider.diff("locked-images", olds, props).changes
    with pytest.raises(CloudletError, match=f"no longer has {OLD}; run `make lock`"):
        provider.update("locked-images", olds, props)
