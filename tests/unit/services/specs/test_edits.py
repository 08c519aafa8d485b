"""The edits that a lab test compares with `docker stack deploy`. There, several share a service."""

from dataclasses import replace
from functools import cache
from itertools import pairwise

import pytest

from components.compose import ComposeFile, load_files
from components.compose.keys.supported_keys import SERVICE_KEYS
from components.services.specs.docker_spec import ServiceReferences, service_spec
from components.services.specs.drift import changed_keys
from components.services.specs.fingerprints import spec_digest
from tests.support.lab import edits

REFERENCES = ServiceReferences(
    stack="shop",
    networks={"default": "default-id", "back": "back-id"},
    secrets={"one": ("secret-id", "secret")},
    configs={"one": ("one-id", "one"), "two": ("two-id", "two")},
    conceal=lambda text: text,
)
# The steps that change nothing, as with Docker: the line has said the default.
WITHOUT_EFFECT = {
    "endpoint-mode": {"removed"},
    "read-only": {"removed"},
    "stdin-open": {"removed"},
    "tty": {"removed"},
}


@cache
def service(key, step):
    file = ComposeFile(source="s.yml", text=edits.file(step, {"web": [key]}))
    stack = load_files(
        [file], stack="shop", variables={}, read=lambda name: edits.FILES[name].encode()
    )
    return stack.services["web"]


def test_each_key_of_a_service_is_edited_or_left_out_for_a_reason():
    edited = {key for pair in edits.EDITS.values() for lines in pair for key in lines}
    assert edited.isdisjoint(edits.LEFT_OUT)
    assert edited | edits.LEFT_OUT.keys() == SERVICE_KEYS


def test_each_edit_belongs_to_one_service_of_the_lab_test():
    assert sorted(key for keys in edits.SERVICES.values() for key in keys) == sorted(edits.EDITS)


@pytest.mark.parametrize("key", edits.EDITS)
def test_a_line_that_is_added_changed_or_removed_alone_updates_the_service(key):
    for before, step in pairwise(edits.STEPS):
        old, new = service(key, before), service(key, step)
        is_planned = (spec_digest(old, []), old.replicas) != (spec_digest(new, []), new.replicas)
        is_sent = changed_keys(*(service_spec(it, it.image, [], REFERENCES) for it in (new, old)))
        assert bool(is_planned and is_sent) == (step not in WITHOUT_EFFECT.get(key, ())), step


@pytest.mark.parametrize("key", edits.EDITS)
def test_scaling_keeps_what_defines_the_tasks_whatever_else_the_service_has(key):
    old = service(key, "added")
    new = replace(old, replicas=old.replicas + 1)
    assert spec_digest(new, []) == spec_digest(old, [])
    before, after = (service_spec(it, it.image, [], REFERENCES) for it in (old, new))
    assert after["Mode"] != before["Mode"]
    assert after["TaskTemplate"] == before["TaskTemplate"]
    assert after["EndpointSpec"] == before["EndpointSpec"]
