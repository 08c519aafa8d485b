"""Which version `update` chooses, what it asks registries, and which data it copies."""

from types import SimpleNamespace

import pytest
from fake_registry import Registry

from cloudlet.operations.configuration import image_tags
from cloudlet.operations.updates import data, update, versions
from cloudlet.operations.updates.services import RunningService
from components import compose
from components.images import tag_versions
from components.images.image_lock import Locked
from components.placement.pipeline import Ingress, place

LAB = SimpleNamespace(logins={}, engine=SimpleNamespace(registry_mirror=None))
TAGS = """latest 1 2 1.9 1.10 1.24.4 1.25.5 1.26.0-rc1 1.25.5-alpine 2.0.0 2.1.3 3.0.0 v1.30.0
nightly 2.14-pg16 2.15-pg16 2.16-pg17 4.0.1-ls9 4.0.1-ls10 4.0.2-ls8 sha-12ab34"""


@pytest.mark.parametrize(
    ("tag", "newest", "major"),
    [
        ("1.24.4", "1.25.5", "2.1.3"),
        ("1.9", "1.10", ""),
        ("1", "1", "2"),
        ("1.20.0-alpine", "1.25.5-alpine", ""),
        ("v1.2.0", "v1.30.0", ""),
        ("2.14-pg16", "2.15-pg16", ""),
        ("4.0.1-ls9", "4.0.2-ls8", ""),
        ("3.0.0", "3.0.0", ""),
        ("latest", "latest", ""),
    ],
)
def test_a_newer_tag_has_the_same_form_and_major_version(tag, newest, major):
    assert tag_versions.newest(tag, TAGS.split()) == newest
    assert tag_versions.next_major(tag, TAGS.split()) == major


@pytest.fixture
def registry(monkeypatch):
    made = Registry()
    with made.serving():
        monkeypatch.setattr(image_tags, "HUB", f"http://127.0.0.1:{made.port}")
        yield made


def stack(text, name="wiki"):
    file = compose.ComposeFile(source="wiki.yml", text=text)
    return compose.load_files([file], stack=name, variables={}, read=lambda _: b"")


def offers(registry, written, runs, lock=None):
    """``written`` and ``runs`` have the tag of each service."""
    spec = stack(
        "services: {" + ", ".join(f"{k}: {{image: '{k}:{v}'}}" for k, v in written.items()) + "}"
    )
    running = {
        f"wiki_{key}": RunningService(
            stack="wiki", image=f"{key}:{tag}@{registry.tags[f'library/{key}'][tag]}"
        )
        for key, tag in runs.items()
    }
    return versions.offers(LAB, spec, lock or {}, running)


def publish(registry, **tags):
    for name, own in tags.items():
        for tag in own.split():
            registry.put(f"library/{name}", tag, "linux/arm64")


def locked(registry, image):
    name, tag = image.split(":")
    return Locked(image=image, digest=registry.tags[f"library/{name}"][tag], platforms=())


def targets(found):
    return [it.target.partition("@")[0] for it in found if it.changes]


def test_the_list_costs_no_request_that_docker_hub_counts(registry):
    publish(registry, web="1.0 1.1 2.0", db="16 17")
    tags = {"web": "1.0", "db": "16"}
    assert update.listing({"wiki": offers(registry, tags, tags)}) == [
        "stack  service   runs     newer    next major version",
        "wiki   wiki_db   db:16    -        db:17",
        "wiki   wiki_web  web:1.0  web:1.1  web:2.0",
        "`make update APP=wiki` updates one stack, and can go back.",
        "For a major version, first write its tag into the compose file.",
    ]
    assert not [it for it in registry.log if it.startswith("GET") and "/tags/" not in it]


def test_a_tag_that_the_user_has_written_is_the_only_change(registry):
    publish(registry, web="1.0 2.0 2.1", db="16.1 16.2")
    found = offers(registry, {"web": "2.0", "db": "16.1"}, {"web": "1.0", "db": "16.1"})
    assert targets(found) == ["web:2.0"]


def test_an_update_goes_on_from_the_version_in_the_lock_file(registry):
    publish(registry, web="1.0 1.1 1.2")
    lock = {"web:1.0": locked(registry, "web:1.1")}
    assert targets(offers(registry, {"web": "1.0"}, {"web": "1.1"}, lock)) == ["web:1.2"]


def test_a_tag_that_was_held_back_is_tried_again(registry):
    publish(registry, web="1.0 1.1 2.0")
    lock = {"web:2.0": locked(registry, "web:1.0")}
    assert targets(offers(registry, {"web": "2.0"}, {"web": "1.0"}, lock)) == ["web:2.0"]


@pytest.mark.parametrize(("tag", "asks"), [("latest", True), ("16", False)])
def test_only_a_moved_tag_without_a_number_may_cross_a_major_version(registry, tag, asks):
    publish(registry, web=tag)
    running = {"wiki_web": RunningService(stack="wiki", image=f"web:{tag}@sha256:{'0' * 64}")}
    (found,) = versions.offers(
        LAB, stack(f"services: {{web: {{image: 'web:{tag}'}}}}"), {}, running
    )
    assert found.changes
    assert found.may_cross_major is asks


def test_a_registry_that_lacks_the_image_is_a_problem_and_no_crash(registry):
    publish(registry, web="1.0")
    (found,) = offers(registry, {"web": "1.7"}, {"web": "1.0"})
    assert not found.changes
    assert "does not have this image" in found.problem


def test_only_written_volumes_with_one_home_and_one_stack_go_back():
    wiki = stack("""
services:
  web: {image: web, volumes: ["data:/a", "music:/b:ro", "/srv/x:/c", "nfs:/d", "common:/e"]}
  agent: {image: web, volumes: ["each:/a"], deploy: {mode: global}}
volumes:
  data: {}
  music: {}
  each: {}
  common: {}
  nfs: {driver_opts: {type: nfs, device: ":/x"}}
""")
    other = stack(
        "services: {web: {image: web, volumes: ['same:/e']}}\n"
        "volumes: {same: {external: true, name: wiki_common}}",
        "other",
    )
    assert data.written_data("wiki", place({"wiki": wiki, "other": other}, Ingress())) == (
        ["wiki_data"],
        ["/srv/x", "wiki_common", "wiki_each", "wiki_nfs"],
    )
