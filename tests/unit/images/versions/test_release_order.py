"""Which of two images is older, and which images of a stack keep the same version."""

import json
from types import SimpleNamespace

import pytest

from components import compose
from components.images.versions import released_together
from components.images.versions.release_order import Order, compare, facts_of


def image(text):
    """Its name, the day of its build or 0, and its variables."""
    name, day, *variables = text.split()
    created = f"2026-01-{int(day):02}T00:00:00.123456789Z" if int(day) else "1970-01-01T00:00:00Z"
    return name, facts_of(created, {"Env": variables})


@pytest.mark.parametrize(
    ("one", "other", "order"),
    [
        ("a:1@sha256:a 1", "b:2@sha256:a 2", Order.SAME),
        ("a:1.1 9", "a:1.2 1", Order.OLDER),
        ("ghcr.io/me/a:1.1 0", "me/a:1.2 0", Order.OLDER),
        ("one/server:1.1 1", "other/server:1.2 2", Order.UNKNOWN),
        ("a:1.1 1", "a:latest 2", Order.OLDER),
        ("a:1.1 1", "a:1 2", Order.OLDER),
        ("a:1.1 0", "a:latest 2", Order.UNKNOWN),
        ("a:1.1 2", "a:latest 2", Order.UNKNOWN),
        ("pg:16 3", "pg:16.4 2", Order.NEWER),
        ("pg:16 9 PG_VERSION=16.9-1.pgdg", "pg:latest 1 PG_VERSION=17.2", Order.OLDER),
        ("db:10 9 DB_VERSION=1:10.11.9+maria", "db:lts 1 DB_VERSION=1:11.4.3+maria", Order.OLDER),
        ("pg:16-alpine 1 PG_VERSION=16.9", "pg:16 2 PG_VERSION=16.9", Order.SAME),
        ("a:1.2.3-alpine 1", "a:1.2.3 2", Order.SAME),
        ("a:1.2-alpine 1", "a:1.2 2", Order.UNKNOWN),
        ("a:1.2.3@sha256:a 1", "a:1.2.3@sha256:b 2", Order.OLDER),
        ("a:3.1 1 NODE_VERSION=22.1", "a:latest 2 NODE_VERSION=20.1", Order.OLDER),
        ("a:3 1 PYTHON_VERSION=3.12", "a:latest 2 PYTHON_VERSION=3.12", Order.OLDER),
        ("a:3@sha256:a 1 PYTHON_VERSION=3.12", "a:3@sha256:b 2 PYTHON_VERSION=3.12", Order.OLDER),
    ],
)
def test_digest_version_and_build_date_decide_in_this_order(one, other, order):
    (first, own), (second, others) = image(one), image(other)
    assert compare(first, second, own, others) is order


@pytest.mark.parametrize(
    ("one", "other", "held", "are_tied"),
    [
        ("a:${V:-release}", "b:${V:-release}-cuda", "b", True),
        ("a:v$W", "ghcr.io/me/b:${W}", "", True),
        ("a:1", "a:1", "b", True),
        ("a:2.${W}", "b:release-${W}", "", True),
        ("postgres:16.3-${W}", "redis:7.2.4-${W}", "", False),
        ("a:16${S:--alpine}", "b:7${S:--alpine}", "", False),
        ("a:latest-$W", "b:latest-$W", "", False),
        ("me/a:v2.1.0", "me/b:v2.1.0-cuda", "", True),
        ("me/a:v2.1.0", "me/b:v2.1.0", "b", False),
        ("me/a:latest", "me/b:latest", "", False),
        ("redis:7.0.1", "mongo:7.0.1", "", False),
        ("host:${W}/a:1", "host:${W}/b:2", "", False),
    ],
)
def test_images_are_tied_by_a_variable_or_their_publishers_version(one, other, held, are_tied):
    text = json.dumps({"services": {"a": {"image": one}, "b": {"image": other}}})
    spec = compose.load(text, source="x.yml", stack="x", variables={"W": "5000"}, read=str)
    assert released_together.groups(spec, [held]) == [["a", "b"]] * are_tied


@pytest.mark.parametrize(
    ("present", "newest", "agreed"),
    [
        ("a:v2.1.0 b:v2.1.0", "a:v2.2.0 b:v2.1.0", "a:v2.1.0 b:v2.1.0"),
        ("a:v2.1.0 b:v2.1.0", "a:v2.2.0 b:v2.2.0", "a:v2.2.0 b:v2.2.0"),
        ("a:v2.1.0-gpu b:v2.1.0", "a:v2.2.0-gpu b:v2.1.5", "a:v2.1.5-gpu b:v2.1.5"),
        ("a:v2.1.0 b:v2.1.0", "a:v2.2.0 b:v2.1.9", "a:v2.1.0 b:v2.1.0"),
        ("a:v2.2.0 b:v2.1.0", "a:v2.3.0 b:v2.1.5", "a:v2.2.0 b:v2.1.5"),
        ("a:release@1 b:release@1", "a:release@2 b:release@1", "a:release@1 b:release@1"),
        ("a:2.1.0@1 b:2.1.0@1", "a:2.1.0@2 b:2.1.0@1", "a:2.1.0@2 b:2.1.0@1"),
    ],
)
def test_tied_images_get_the_newest_release_that_all_have(present, newest, agreed):
    present, newest, agreed = (
        {it[0]: it for it in own.split()} for own in (present, newest, agreed)
    )
    source = SimpleNamespace(find=lambda it: it * ("2.1.9" not in it), version_of=lambda _: ())
    assert released_together.agree(present, newest, source) == agreed


@pytest.mark.parametrize(
    ("earlier", "later", "order"),
    [
        ("24.04", "1.5.0", Order.UNKNOWN),
        ("24.04", "1.5", Order.UNKNOWN),
        ("24.04", "24.10", Order.NEWER),
        ("2.0.0", "1.9.3", Order.OLDER),
    ],
)
def test_a_base_images_label_does_not_make_a_later_build_older(earlier, later, order):
    facts = (
        facts_of(day, {"Labels": {"org.opencontainers.image.version": label}})
        for day, label in (("2026-02-01", later), ("2026-01-01", earlier))
    )
    assert compare("a:latest@sha256:b", "a:latest@sha256:a", *facts) is order
