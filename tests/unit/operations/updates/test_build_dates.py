"""The age of an image, by which an automatic update waits for three days."""

import json
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from cloudlet.operations.configuration import image_tags

OLD, NEW = "2026-01-01T00:00:00Z", "2026-03-01T00:00:00Z"
KEY = "org.opencontainers.image.created"


@pytest.mark.parametrize(
    ("created", "annotated", "date", "built"),
    [
        *((OLD, place, NEW, NEW) for place in ("index", "entry", "manifest")),
        (NEW, "manifest", OLD, NEW),
        ("1970-01-01T00:00:00Z", "manifest", NEW, NEW),
        (OLD, "manifest", "unknown", OLD),
        (OLD, "nothing", NEW, OLD),
    ],
)
def test_a_rebuild_with_a_fixed_date_is_as_new_as_its_manifest(created, annotated, date, built):
    def at(place):
        return {"annotations": {KEY: date}} if place == annotated else {}

    entry = {"digest": "arm", "platform": {"os": "linux", "architecture": "arm64"}, **at("entry")}
    documents = {
        "manifests/top": {"manifests": [entry], **at("index")},
        "manifests/arm": {"config": {"digest": "config"}, **at("manifest")},
        "blobs/config": {"created": created},
    }
    upstream = SimpleNamespace(get=lambda what: ({}, json.dumps(documents[what]).encode()))
    expected = datetime.fromisoformat(built).astimezone(UTC)
    assert image_tags._CachedRepository(upstream).created("top") == expected
