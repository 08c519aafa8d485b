"""The small resources beside a stack's services, on a manager that answers from memory."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from components.images import image
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.stacks import external
from components.stacks.rollouts import rollout
from components.state import retired
from tests.support.fake_manager import ACCESS, Manager, talking

DIGEST = f"sha256:{'a' * 64}"
DIGEST_A, DIGEST_B = "a" * 16, "b" * 16


@pytest.fixture
def talk(monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    yield from talking(monkeypatch)


# Images


def test_an_image_is_recorded_with_its_digest_and_its_builds(talk: Any) -> None:
    builds = [
        {"architecture": "arm", "os": "linux", "variant": "v7"},
        {"architecture": "arm64", "os": "linux", "variant": "v8"},
        {"architecture": "unknown", "os": "unknown"},
    ]
    answer = {"Descriptor": {"digest": DIGEST}, "Platforms": builds}
    talk(Manager(**{"distribution__web:1__json": answer}))
    outs = image.ImageProvider().create({"image": "docker.io/library/web:1", **ACCESS}).outs
    assert outs is not None
    assert outs["reference"] == f"web:1@{DIGEST}"
    assert outs["platforms"] == ["linux/arm/v7", "linux/arm64"]


def test_an_image_with_a_digest_needs_no_registry(talk: Any) -> None:
    talk(Manager())
    outs = image.ImageProvider().create({"image": f"web:1@{DIGEST}", **ACCESS}).outs
    assert outs is not None
    assert (outs["reference"], outs["platforms"]) == (f"web:1@{DIGEST}", [])


@pytest.mark.parametrize(
    ("docker_says", "told"),
    [
        ("manifest unknown: manifest unknown", "there is no web:1 (manifest unknown)"),
        (
            "x509: certificate signed by unknown authority",
            "phone-1 cannot pull web:1 (x509: certificate signed by unknown authority)",
        ),
        ("Get: no such host", "phone-1 cannot pull web:1 (Get: no such host)"),
    ],
)
def test_an_image_that_nobody_has_is_named_and_what_to_do_is_a_line_of_its_own(
    talk: Any, docker_says: str, told: str
) -> None:
    def unknown(_manager: Manager) -> Any:
        raise EngineError("phone-1", 404, docker_says)

    talk(Manager(**{"distribution__web:1__json": unknown}))
    props = {"image": "web:1", "key": "stacks.shop: services.page.image", **ACCESS}
    with pytest.raises(PhoneError) as caught:
        image.ImageProvider().create(props)
    assert str(caught.value) == (
        f"stacks.shop: services.page.image: {told}\nCorrect the name or the tag; if both are "
        "right, `make shell PHONE=phone-1 CMD='docker pull web:1'` shows the problem"
    )


def denied(_manager: Manager) -> Any:
    words = "errors:\ndenied: requested access to the resource is denied\n"
    raise EngineError("phone-1", 404, words)


@pytest.mark.parametrize(
    ("auth", "advice"),
    [
        (
            "",
            "if both are right, the image is private: write a login under cloudlet:logins, as in "
            "{ghcr.io: {username: me, password: …}}",
        ),
        ("c2VjcmV0", "if both are right, correct the login for ghcr.io under cloudlet:logins"),
    ],
)
def test_of_an_image_that_may_be_private_it_is_reported_where_a_login_is_written(
    talk: Any, auth: str, advice: str
) -> None:
    talk(Manager(**{"distribution__ghcr.io__shop__web:1__json": denied}))
    props = {"image": "ghcr.io/shop/web:1", "key": "services.page.image", "auth": auth, **ACCESS}
    with pytest.raises(PhoneError) as caught:
        image.ImageProvider().create(props)
    assert str(caught.value) == (
        "services.page.image: phone-1 cannot pull ghcr.io/shop/web:1 (errors: denied: requested "
        f"access to the resource is denied)\nCorrect the name or the tag; {advice}"
    )


def test_an_image_is_looked_up_with_the_login_which_nothing_keeps(talk: Any) -> None:
    answer = {"Descriptor": {"digest": DIGEST}}
    manager = talk(Manager(**{"distribution__ghcr.io__web:1__json": answer}))
    props = {"image": "ghcr.io/web:1", "auth": "c2VjcmV0", **ACCESS}
    outs = image.ImageProvider().create(props).outs
    assert manager.headers == [{"X-Registry-Auth": "c2VjcmV0"}]
    assert "c2VjcmV0" not in str(outs)


# What somebody else made


def seen(kind: str, name: str, **state: Any) -> dict[str, Any]:
    outs = external.ExternalProvider().read(name, given(kind, name) | state).outs
    assert outs is not None
    return outs


def given(kind: str, name: str) -> dict[str, Any]:
    return {"kind": kind, "object": name, "key": f"stacks.shop: {kind}.x", **ACCESS}


def test_an_external_secret_is_the_one_of_just_that_name(talk: Any) -> None:
    secrets = [
        {"ID": "1", "Spec": {"Name": "token-old"}},
        {"ID": "2", "Spec": {"Name": "token"}},
    ]
    talk(Manager(secrets=secrets))
    outs = external.ExternalProvider().create(given("secrets", "token")).outs
    assert outs is not None
    assert outs["docker_id"] == "2"


@pytest.mark.parametrize("kind", ["secrets", "configs"])
def test_what_the_swarm_lacks_is_named_by_its_key_with_the_command_that_makes_it(
    talk: Any, kind: str
) -> None:
    talk(Manager(**{kind: []}))
    with pytest.raises(PhoneError) as caught:
        external.ExternalProvider().create(given(kind, "gone"))
    assert str(caught.value).startswith(f"stacks.shop: {kind}.x is external, and the swarm has no")
    assert f"has no {kind.removesuffix('s')} called gone; " in str(caught.value)
    assert f"docker {kind.removesuffix('s')} create" in str(caught.value)


def test_a_refresh_sees_that_an_external_thing_was_made_anew_or_is_gone(talk: Any) -> None:
    manager = talk(Manager(configs=[{"ID": "new", "Spec": {"Name": "page"}}]))
    assert seen("configs", "page", docker_id="old")["docker_id"] == "new"
    manager.answers["/configs"] = []
    assert seen("configs", "page", docker_id="new") == {}


# What the first release left


def test_what_the_first_release_had_for_the_replicas_goes_without_a_phone() -> None:
    props = {"service": "s", "replicas": 1, "spec_digest": "a", "managers": [], "swarm_id": "s"}
    provider = retired.ScaleProvider()
    assert provider.read("s", props).outs == props
    provider.delete("s", props)


# What a plan says of a service


def test_a_plan_says_from_how_many_replicas_to_how_many(
    talk: Any, capsys: pytest.CaptureFixture[str]
) -> None:
    """Pulumi's own line of a plan names what changes and no number."""
    talk(Manager())
    olds = {"service": "shop_web", "replicas": 2.0, "spec_digest": DIGEST_A}
    diff = rollout.RolloutProvider().diff
    assert diff("shop_web", olds, olds | {"replicas": 5}).changes
    assert diff("shop_web", olds, olds | {"replicas": 5}).changes
    assert capsys.readouterr().out == "shop_web: 2 → 5 replicas\n"
    diff("shop_web", olds, olds | {"spec_digest": DIGEST_B})
    diff("shop_web", olds | {"replicas": -1.0}, olds)
    assert capsys.readouterr().out == ""


def test_a_plan_says_what_of_a_service_changes(
    talk: Any, capsys: pytest.CaptureFixture[str]
) -> None:
    talk(Manager())
    one = {"image": "web:1", "environment": "1", "labels": "1", "update": "1"}
    other = {"image": "web:2", "environment": "2", "labels": "1", "stop grace period": "1"}
    props = {"service": "shop_web", "replicas": 2.0}
    olds = {**props, "spec_digest": DIGEST_A, "parts": one}
    diff = rollout.RolloutProvider().diff
    assert diff("shop_web", olds, {**props, "spec_digest": DIGEST_B, "parts": other}).changes
    assert capsys.readouterr().out == (
        "shop_web: image web:1 → web:2, environment, stop grace period, update\n"
    )
    diff("shop_web", olds, {**olds, "spec_digest": DIGEST_B})
    assert capsys.readouterr().out == "shop_web: its image is a different version\n"
