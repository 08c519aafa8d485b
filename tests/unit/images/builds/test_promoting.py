"""A stack with ``buildsFrom`` runs the image that another stack has built of the same files."""

from dataclasses import replace
from pathlib import Path

import pytest

from components.compose import Build
from components.dynamic import targeting
from components.images.builds import built_image
from components.images.builds.build_context import BuildSource, Context
from components.images.registry_api import RegistryApi
from components.remote.ssh import PhoneError
from components.state.raw import dynamic
from tests.unit.images.builds.test_built_image import PROPS, check_out, created, made, updated

__all__ = ["made"]

STAGING = {"stack": "staging", "repository": "staging/web"}
PROMOTES = {"source": STAGING | {"rebuilt": 0.0}}
NEW = {"digest": "2" * 64}


def digest(outs):
    return outs["reference"].partition("@")[2]


def test_production_gets_stagings_image_under_its_name_without_a_build(made, monkeypatch):
    production = created()
    check_out(monkeypatch, "b")
    tested = created(**STAGING, **NEW)
    check_out(monkeypatch, "c")
    promoted = updated(production, **PROMOTES, **NEW)
    assert promoted["reference"] == tested["reference"].replace("staging/", "hello/")
    assert made.registry.tags["hello/web"][promoted["tag"]] == digest(tested)
    assert len(made.builder.orders) == 2


def test_new_files_that_staging_has_not_built_are_refused(made):
    production = created()
    created(**STAGING, digest="3" * 64)
    with pytest.raises(PhoneError, match=r"staging has no build .* `make up APP=staging`"):
        updated(production, **PROMOTES, **NEW)
    assert len(made.builder.orders) == 2


def test_a_build_is_promoted_only_when_staging_runs_it(made, monkeypatch):
    production, old, new = created(), created(**STAGING), created(**STAGING, **NEW)

    def staging_runs(build):
        spec = {"TaskTemplate": {"ContainerSpec": {"Image": build["reference"]}}}
        state = [{"type": dynamic("Rollout"), "inputs": {"service": "staging_web", "spec": spec}}]
        monkeypatch.setattr(targeting, "state", lambda: state)

    staging_runs(old)
    with pytest.raises(PhoneError, match=r"does not run them.*`make up APP=staging`"):
        updated(production, **PROMOTES, **NEW)
    staging_runs(new)
    assert digest(updated(production, **PROMOTES, **NEW)) == digest(new)


def test_the_refusal_names_the_processors_for_which_staging_must_build(made):
    production = created()
    created(**STAGING, **NEW, platforms=["linux/arm64"])
    with pytest.raises(PhoneError, match=r"no build .* for exactly linux/arm/v7, linux/arm64\."):
        updated(production, **PROMOTES, **NEW)


def test_a_revert_needs_no_build_in_staging(made):
    first = created()
    created(**STAGING, **NEW)
    assert updated(updated(first, **PROMOTES, **NEW), **PROMOTES)["reference"] == first["reference"]


@pytest.mark.parametrize("change", [{"storage": "new"}, {"platforms": ["linux/amd64"]}])
def test_the_deployed_files_are_built_again_if_no_registry_has_them(made, change, capsys):
    production = created(**PROMOTES)
    made.registry.tags.clear()
    updated(production, **PROMOTES, **change)
    assert len(made.builder.orders) == 2
    assert capsys.readouterr().out.count("so hello builds them itself") == 2


def test_update_takes_stagings_fresh_base_and_the_next_up_finds_it(made, monkeypatch):
    monkeypatch.setattr(RegistryApi, "image_ids", lambda _api, _repository, index: {index})
    production = created()
    source = BuildSource(**STAGING, rebuilt=7)
    context = Context(folder=Path(), dockerfile=Path("f"), ignore=None, digest=PROPS["digest"])
    context = replace(context, rebuilt=9, source=source)
    assert built_image.rebuild(production, context, Build(context="."), {}) == ""
    tested = created(**STAGING, rebuilt=7.0)
    reference = built_image.rebuild(production, context, Build(context="."), {})
    assert reference.endswith(digest(tested))
    assert updated(production, **PROMOTES, rebuilt=9.0)["reference"] == reference
    assert len(made.builder.orders) == 2


def test_an_edit_from_before_an_undo_still_needs_its_test(made, monkeypatch):
    good = created()
    pinned = updated(good, **PROMOTES, **NEW, pinned=good["reference"])
    monkeypatch.setattr(built_image, "recorded_inputs", lambda: NEW)
    with pytest.raises(PhoneError, match="staging has no build"):
        updated(pinned, **PROMOTES, **NEW)
