"""The images of all stacks as one resource: when it sends, and what a plan says of it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from threading import Thread
from types import SimpleNamespace
from typing import Any

import pytest

from components.images import arrivals, sent_images
from components.images.receiver import Receiver
from components.images.sent_images import SentImagesProvider
from components.images.wanted import ImageTransfer
from components.remote.ssh import CommandResult, Host
from components.stacks.rollouts import rollout
from tests.support.fake_registry import HOST

WIFI = "192.168.8.50 dev wlan0 src 192.168.8.11 uid 0\n"


def props(*images: str) -> dict[str, Any]:
    return {
        "images": [{"image": each, "phones": ["phone-1"], "tasks": 2.0} for each in images],
        "logins": {"shop/web:1": ""},
        "phones": [HOST.to_inputs()],
        "mirror": "",
    }


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """What is sent, while the phone answers with ``way`` how it reaches this computer."""
    seen: dict[str, Any] = {"way": WIFI, "images": []}

    @contextmanager
    def connect(_host: Host) -> Iterator[Any]:
        def run(_: str) -> CommandResult:
            return CommandResult(status=0, stdout=seen["way"], stderr="")

        yield SimpleNamespace(run=run)

    def send(images: list[ImageTransfer], receivers: dict[str, Receiver], _mirror: str) -> None:
        assert [*receivers] == ["phone-1"]
        seen["images"] += [each.image for each in images]

    monkeypatch.setattr(sent_images, "connect", connect)
    monkeypatch.setattr(sent_images, "send", send)
    return seen


def test_the_first_up_sends_all_and_a_later_one_only_what_is_new(sent: dict[str, Any]) -> None:
    made = SentImagesProvider().create(props("shop/web:1", "shop/db:1"))
    SentImagesProvider().update("images", made.outs or {}, props("shop/web:2", "shop/db:1"))
    assert sent["images"] == ["shop/web:1", "shop/db:1", "shop/web:2"]


def test_from_elsewhere_nothing_is_sent(sent: dict[str, Any]) -> None:
    sent["way"] = "10.8.0.2 via 192.168.8.1 dev wlan0 src 192.168.8.11 uid 0\n"
    SentImagesProvider().create(props("shop/web:1"))
    assert sent["images"] == []


def test_a_plan_names_the_images_to_come_and_no_other_change(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    told: list[str] = []
    monkeypatch.setattr(sent_images, "echo_once", told.append)
    provider = SentImagesProvider()
    olds, news = props("shop/web:1"), props("shop/web:2")
    assert provider.diff("images", olds, news).changes
    assert told == ["images: your computer sends shop/web:2 to phones that lack it"]
    assert not provider.diff("images", olds, {**olds, "phones": [], "mirror": "x"}).changes
    assert not provider.diff("images", olds, props()).changes, "a service was removed"


def test_more_tasks_of_an_image_are_no_change() -> None:
    one, ten = props("shop/web:1"), props("shop/web:1")
    one["images"][0] |= {"phones": [], "tasks": 0.0}
    ten["images"][0]["tasks"] = 10.0
    assert not SentImagesProvider().diff("images", one, ten).changes


def test_a_rollout_waits_until_its_image_has_arrived() -> None:
    spec = {"TaskTemplate": {"ContainerSpec": {"Image": "shop/web:1@sha256:1"}}}
    arrivals.expect(["shop/web:1", "shop/db:1"])
    waiting = Thread(target=rollout._await_image, args=({"spec": spec},), daemon=True)
    waiting.start()
    arrivals.resolve("shop/db:1", is_there=True)
    waiting.join(0.2)
    assert waiting.is_alive()
    arrivals.resolve("shop/web:1", is_there=True)
    waiting.join(5)
    assert not waiting.is_alive()
