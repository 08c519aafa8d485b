"""A stack whose image is built, under Pulumi's mocks: what is built for whom, and from where."""

from __future__ import annotations

import base64
from dataclasses import replace
from pathlib import Path
from typing import Any

import pulumi
import pytest

from components import compose
from components.images.builds.build_context import Context
from components.images.registry import Registry, RegistryArgs
from components.images.registry_place import RegistryPlace
from components.members.docker_host import provider
from components.phone import Phone
from components.stack import Stack, StackArgs
from components.swarm import Member, Swarm, SwarmArgs
from tests.support.phone_samples import SETTINGS, phone_args
from tests.support.recorder import Recorder, run

TOKEN = "secret-token"
CONTEXT = Context(
    folder=Path("stacks/hello"),
    dockerfile=Path("stacks/hello/Dockerfile"),
    ignore=None,
    digest="1" * 64,
)


def lab(build: str = ".", service: str = "", names: str = "one", hidden: str = "") -> Recorder:
    """A lab of ``names`` with a registry on the first, and a stack with one service, which is built
    unless another ``service`` is given. ``hidden`` is a value from an env file."""

    def program() -> None:
        phones = {name: Phone(name, phone_args(name)) for name in names.split()}
        members = {
            name: Member(phone=phone, role="manager", labels={}) for name, phone in phones.items()
        }
        phone = phones["one"]
        swarm = Swarm("swarm", SwarmArgs(members=members, settings=SETTINGS))
        place = RegistryPlace(phone="one", address="10.0.0.1", port=5080)
        registry = Registry("registry", RegistryArgs(place=place, phone=phone.host, cache_mb=4096))
        spec = compose.load(
            f"services: {{web: {service or f'{{build: {build}}}'}}}\n"
            "secrets: {npm: {environment: TOKEN}}",
            source="stack.yml",
            stack="hello",
            variables={"TOKEN": TOKEN},
            read=lambda path: path,
            builds=True,
        )
        Stack(
            "hello",
            StackArgs(
                spec=replace(spec, secret_values=frozenset({hidden} - {""})),
                swarm=swarm,
                docker_provider=provider("entry", access=swarm.access, after=swarm),
                secret_values=frozenset({TOKEN}),
                registry=registry,
                contexts={"web": CONTEXT},
            ),
        )

    return run(program)[0]


def built(recorder: Recorder) -> dict[str, Any]:
    return recorder.one("hello-web-build").inputs


def test_an_image_is_built_for_the_labs_phones_and_deployed_as_it_was_pushed() -> None:
    recorder = lab()
    assert built(recorder)["platforms"] == ["linux/arm64"]
    assert built(recorder)["place"] == {"name": "one", "address": "10.0.0.1", "port": 5080}
    assert built(recorder)["storage"] == "2026-11-30"
    service = recorder.one("hello-web").inputs["taskSpec"]["containerSpec"]
    assert service["image"] == "10.0.0.1:5080/hello/web:1@sha256:1"
    assert recorder.of("Image") == []


def test_whether_every_phone_has_a_build_is_checked_as_for_any_image() -> None:
    services = lab().one("hello-compatibility").inputs["services"]
    assert services["web"]["platforms"] == ["linux/arm64"]
    assert services["web"]["built"] is True


def test_a_registry_without_another_source_is_a_cache_of_docker_hub() -> None:
    assert lab().one("registry").inputs["upstream"] == "https://registry-1.docker.io"


def test_an_argument_that_is_secret_is_refused() -> None:
    with pytest.raises(pulumi.RunError, match=r"build\.args\.TOKEN contains a secret"):
        lab("{context: ., args: {TOKEN: '${TOKEN}'}}")


def test_an_argument_may_share_a_setting_of_an_env_file_with_an_image() -> None:
    base = "registry.example.org/base:3"
    built = lab(f"{{context: ., args: {{BASE: '{base}'}}}}", hidden=base).one("hello-web-build")
    assert built.inputs["args"]


def test_a_secret_of_a_build_is_marked_so_and_never_shown() -> None:
    recorder = lab("{context: ., secrets: [npm]}")
    made = recorder.one("hello-web-build")
    assert {"secrets", "hidden"} <= made.secret
    assert base64.b64decode(made.inputs["secrets"]["npm"]).decode() == TOKEN
    assert made.inputs["hidden"] == [TOKEN]
    assert recorder.of("Secret") == []


def test_a_build_without_secrets_has_nothing_to_hide() -> None:
    assert lab().one("hello-web-build").inputs["hidden"] == []


def test_an_image_of_a_different_registry_is_not_put_into_the_cache() -> None:
    assert lab(service="{image: ghcr.io/shop/web, deploy: {mode: global}}").of("CachedImage") == []


def test_an_image_of_docker_hub_is_put_into_the_cache() -> None:
    recorder = lab(service="{image: web, deploy: {mode: global}}")
    assert recorder.one("hello-web-cached").inputs["platforms"] == ["linux/arm64"]


def test_a_platform_that_no_phone_runs_is_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    warned: list[str] = []
    monkeypatch.setattr(pulumi, "warn", warned.append)
    recorder = lab("{context: ., platforms: [linux/riscv64, linux/arm64]}")
    assert built(recorder)["platforms"] == ["linux/riscv64", "linux/arm64"]
    assert warned == [
        "stacks.hello: services.web.build.platforms: no phone of the lab has linux/riscv64. To "
        "build less, remove this platform from the list"
    ]


@pytest.mark.parametrize("name", ["myapp", "docker.io/library/myapp:latest"])
def test_each_service_that_names_a_built_image_runs_that_build(name: str) -> None:
    recorder = lab(service=f"{{build: ., image: myapp}}, a-worker: {{image: '{name}'}}")
    worker = recorder.one("hello-a-worker").inputs["taskSpec"]["containerSpec"]
    assert worker["image"] == "10.0.0.1:5080/hello/web:1@sha256:1"
    assert (len(recorder.of("BuiltImage")), recorder.of("Image")) == (1, [])


def test_a_name_that_two_different_builds_have_is_refused() -> None:
    with pytest.raises(compose.ComposeError, match="web and api build different images"):
        lab(service="{build: ., image: a}, api: {build: api, image: a}, worker: {image: a}")


def test_pull_and_no_cache_reach_the_build() -> None:
    inputs = built(lab("{context: ., pull: true, no_cache: true}"))
    assert (inputs["pull"], inputs["no_cache"]) == (True, True)
