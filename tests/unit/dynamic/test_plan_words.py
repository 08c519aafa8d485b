"""What a plan says of a service's definition: the parts that differ, and no secret."""

from __future__ import annotations

from dataclasses import replace

from pulumi.runtime import rpc

from components.compose import Service
from components.dynamic import plan_words
from components.services.specs.fingerprints import spec_parts

WEB = Service(
    name="shop_web",
    image="docker.io/library/web:1",
    environment={"PASSWORD": 'hun"ter2', "COLOUR": "blue"},
)
SECRETS = frozenset({'hun"ter2'})


def told(was: Service, is_: Service, *contents: str) -> list[str]:
    before, after = spec_parts(was, [], SECRETS), spec_parts(is_, contents, SECRETS)
    return plan_words.service_changes(before, after)


def test_each_part_is_called_as_the_compose_file_calls_it() -> None:
    labels = {"com.docker.stack.image": "web:2"}
    changed = replace(
        WEB, image="web:2", labels=labels, container_labels={"a": "b"}, stop_grace_period=1
    )
    assert told(WEB, changed) == ["image web:1 → web:2", "labels", "stop grace period"]
    assert told(changed, WEB) == ["image web:2 → web:1", "labels", "stop grace period"]
    assert told(WEB, WEB, "shop_key-1") == ["content of its secrets and configs"]


def test_a_preview_does_not_fail_where_an_image_is_yet_to_be_built() -> None:
    unknown = rpc.deserialize_property(rpc.UNKNOWN, keep_unknowns=True)
    assert plan_words.service_changes(spec_parts(WEB, [], SECRETS), unknown) == []


def test_a_scaling_is_no_other_definition() -> None:
    assert told(WEB, replace(WEB, replicas=5)) == []


def test_a_secret_in_a_part_cannot_be_tried_out_fast_nor_read() -> None:
    with_secret = spec_parts(WEB, [], SECRETS)["environment"]
    assert with_secret != spec_parts(WEB, [], frozenset())["environment"]
    named = replace(WEB, image='registry/hun"ter2:1')
    assert "hun" not in spec_parts(named, [], SECRETS)["image"]
