"""Which version `update` chooses, what it asks registries, and which data it copies."""

import json
from types import SimpleNamespace

import pytest

from cloudlet.operations.configuration import image_tags
from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import listing, rollback, versions
from cloudlet.operations.updates.services import RunningService
from components import compose
from components.images.versions.image_lock import Locked
from components.names import proxy
from components.placement.constraints import Node
from components.placement.pipeline import Ingress, place
from tests.support.fake_registry import BUILD, LIST, Registry, digest_of


def lab(hold=()):
    engine, stacks = SimpleNamespace(registry_mirror=None), {"wiki": SimpleNamespace(hold=hold)}
    return SimpleNamespace(logins={}, engine=engine, stacks=stacks)


@pytest.fixture
def registry(monkeypatch):
    made = Registry()
    with made.serving():
        monkeypatch.setattr(image_tags, "HUB", f"http://127.0.0.1:{made.port}")
        yield made


def stack(text, name="wiki"):
    file = compose.ComposeFile(source="wiki.yml", text=text)
    return compose.load_files([file], stack=name, variables={}, read=lambda _: b"")


def offers(registry, written, runs, lock=None, hold=()):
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
    return versions.offers(lab(hold), spec, lock or {}, running)


def publish(registry, **tags):
    for name, own in tags.items():
        for tag in own.split():
            put(registry, name, tag)


def put(
    registry, name, tags, created="2026-01-01T10:00:00.123456789Z", processors=("amd64", "arm64")
):
    """One image with a build for each processor, under each of ``tags``."""

    def keep(kind, document):
        body = json.dumps({"mediaType": kind, **document}).encode()
        registry.manifests[digest_of(body)] = kind, body
        return digest_of(body)

    def build(processor):
        config = json.dumps({"created": created, "of": [name, tags, processor]}).encode()
        registry.blobs[digest_of(config)] = config
        digest = keep(BUILD, {"config": {"digest": digest_of(config)}})
        return {"digest": digest, "platform": {"os": "linux", "architecture": processor}}

    top = keep(LIST, {"manifests": [*map(build, processors)]})
    registry.tags.setdefault(f"library/{name}", {}).update(dict.fromkeys(tags.split(), top))


def pulls(registry):
    """Docker Hub counts the request for a list of builds and that for one build as one pull."""
    return len([it for it in registry.log if it.startswith("GET") and "/manifests/" in it]) / 2


def locked(registry, image):
    name, tag = image.split(":")
    return Locked(image=image, digest=registry.tags[f"library/{name}"][tag], platforms=())


def targets(found):
    return [it.target.partition("@")[0] for it in found if it.changes]


def test_the_list_names_the_update_and_the_next_series(registry):
    publish(registry, web="1.0 1.1 2.0", db="16 17")
    tags = {"web": "1.0", "db": "16"}
    assert listing.listing({"wiki": offers(registry, tags, tags)}) == [
        "stack  service   runs     newer    next series",
        "wiki   wiki_db   db:16    -        db:17",
        "wiki   wiki_web  web:1.0  web:1.1  web:2.0",
        "`make update APP=wiki` updates one stack, and can roll back.",
        "For the next series, first write its tag into the compose file.",
    ]


@pytest.mark.parametrize(
    ("later", "count"),
    [
        ([], 0),
        (["1.0.1 latest"], 2),
        (["2.0.0 latest"], 2),
        (["1.0.1", "1.1.0", "1.2.0", "2.0.0", "2.1.0", "3.0.0 latest", "3.1.0"], 3),
    ],
)
def test_the_list_costs_the_pulls_that_the_manual_states(registry, later, count):
    for tags in ("0.9.0", "1.0.0 latest", *later):
        put(registry, "web", tags)
    offers(registry, {"web": "1.0.0"}, {"web": "1.0.0"})
    assert pulls(registry) == count


def test_many_old_builds_cost_seven_pulls_and_leave_a_question_mark(registry):
    put(registry, "web", "1.0.0")
    for number in range(1, 10):
        put(registry, "web", f"1.{number}.0", "2020-01-01T00:00:00Z")
        put(registry, "web", f"{number + 1}.0.0", "2020-01-01T00:00:00Z")
    lines = listing.listing({"wiki": offers(registry, {"web": "1.0.0"}, {"web": "1.0.0"})})
    assert lines[1].split()[-2:] == ["?", "-"]
    assert lines[2].startswith("wiki_web: cannot tell whether a version is newer: 3 higher tags")
    assert pulls(registry) == 7


@pytest.mark.parametrize("created", ["1970-01-01T00:00:00Z", "0001-01-01T00:00:00Z", "", None])
def test_an_image_without_a_true_date_is_offered_with_a_remark(registry, created):
    put(registry, "web", "1.0.0")
    put(registry, "web", "1.0.1", created)
    (found,) = offers(registry, {"web": "1.0.0"}, {"web": "1.0.0"})
    assert targets([found]) == ["web:1.0.1"]
    assert "cannot compare the images' dates" in found.remark


def test_a_running_image_that_the_registry_has_lost_still_gets_its_update(registry):
    publish(registry, web="1.0.0 1.0.1")
    del registry.manifests[registry.tags["library/web"]["1.0.0"]]
    assert targets(offers(registry, {"web": "1.0.0"}, {"web": "1.0.0"})) == ["web:1.0.1"]


@pytest.mark.parametrize("written", ["db", "wiki_db"])
def test_a_held_service_stays_while_the_others_are_updated(registry, written):
    publish(registry, web="1.0 1.1", db="16.1 16.2")
    tags = {"web": "1.0", "db": "16.1"}
    found = offers(registry, tags, tags, hold=[written])
    assert targets(found) == ["web:1.1"]
    assert listing.listing({"wiki": found})[1].split()[-2:] == ["held", "-"]
    assert not [it for it in registry.log if "/db/" in it]
    assert targets(offers(registry, tags | {"db": "16.2"}, tags, hold=[written])) == ["db:16.2"]


def test_a_misspelt_hold_updates_nothing(registry):
    publish(registry, web="1.0 1.1")
    with pytest.raises(OperationError, match=r"stacks.wiki.hold: .* no service wbe; .* of web$"):
        offers(registry, {"web": "1.0"}, {"web": "1.0"}, hold=["wbe"])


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
        lab(), stack(f"services: {{web: {{image: 'web:{tag}'}}}}"), {}, running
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
    assert rollback.written_data("wiki", place({"wiki": wiki, "other": other}, Ingress())) == (
        ["wiki_data"],
        ["/srv/x", "wiki_common", "wiki_each", "wiki_nfs"],
    )


def test_the_proxy_follows_its_patch_releases_and_names_the_setting_for_more(registry):
    put(registry, "caddy", "2.11-alpine 2.11.9-alpine")
    runs = locked(registry, "caddy:2.11-alpine").reference()
    put(registry, "caddy", "2.11-alpine 2.11.10-alpine")
    put(registry, "caddy", "2.12-alpine")
    running = {"cloudlet-names_proxy": RunningService(stack=proxy.STACK, image=runs)}
    found = versions.offers(lab(), proxy.own_stacks({})[proxy.STACK], {}, running)
    assert found[0].target == locked(registry, "caddy:2.11-alpine").reference() != runs
    assert "cloudlet:proxyImage" in listing.listing({proxy.STACK: found})[-1]


def test_a_tag_that_does_not_exist_is_reported_with_the_service_that_asks_for_it(registry):
    put(registry, "web", "1.0.0")
    (found,) = offers(registry, {"web": "1.0.9"}, {"web": "1.0.0"})
    assert found.problem.startswith("wiki_web: ")
    assert "web:1.0.9" in found.problem


def offer_for_arm(registry, tag):
    spec, image = (
        stack(f"services: {{web: {{image: 'web:{tag}'}}}}"),
        locked(registry, f"web:{tag}"),
    )
    running = {"wiki_web": RunningService(stack="wiki", image=f"web:{tag}@{image.digest}")}
    nodes = [Node(name="phone-1", role="manager", architecture="aarch64")]
    return lambda: versions.offers(lab(), spec, {}, running, nodes=nodes)[0]


def test_a_release_for_other_processors_does_not_block_the_one_before(registry):
    publish(registry, web="1.1.0 1.2.0")
    put(registry, "web", "1.3.0 latest", processors=["amd64"])
    offer = offer_for_arm(registry, "1.1.0")()
    assert targets([offer]) == ["web:1.2.0"]
    assert "no image of 1.3.0 for the phones' processors" in offer.remark
    assert pulls(registry) == 3


@pytest.mark.parametrize(("tag", "later"), [("1", ["1"]), ("1.0", ["1.1", "1.2", "1.3", "1.4"])])
def test_a_service_stays_if_no_newer_image_has_its_processor(registry, tag, later):
    put(registry, "web", tag)
    ask = offer_for_arm(registry, tag)
    for each in later:
        put(registry, "web", each, processors=["amd64"])
    offer = ask()
    assert (offer.changes, "processors" in offer.remark) == (False, True)


def test_a_digest_in_the_file_is_named_as_the_reason_for_no_update(registry):
    publish(registry, web="1.1.0 1.2.0")
    written = {"web": f"1.1.0@{registry.tags['library/web']['1.1.0']}"}
    (offer,) = offers(registry, written, {"web": "1.1.0"})
    assert (offer.changes, "digest in its compose file pins it" in offer.remark) == (False, True)


@pytest.mark.parametrize(
    ("tag", "patch"),
    [("2.4.1", "2.4.1.1"), ("2.4.1", "2.4.1-p2"), ("1.1.1v", "1.1.1w"), ("2.4.1-p2", "2.4.1-p10")],
)
def test_a_patch_in_a_different_form_leaves_a_question_mark(registry, tag, patch):
    publish(registry, web=f"{tag} {patch}")
    assert patch in offers(registry, {"web": tag}, {"web": tag})[0].doubt
    assert not offers(registry, {"web": patch}, {"web": patch})[0].doubt
    put(registry, "web", f"{tag} {patch}")
    assert not offers(registry, {"web": tag}, {"web": tag})[0].doubt


def test_a_version_that_was_rolled_back_is_marked_in_the_list(registry):
    publish(registry, web="1.0.0 1.2.0")
    (offer,) = offers(registry, {"web": "1.0.0"}, {"web": "1.0.0"})
    failed = {"wiki_web": versions.locked(offer.target)}
    assert "web:1.2.0 (rolled back)" in listing.listing({"wiki": [offer]}, failed)[1]
