"""A computer without a builder learns that at once, and deploys all that needs no build."""

from dataclasses import replace
from pathlib import Path

import pulumi
import pytest

from components.compose import ComposeError
from components.images.builds import builder, builder_check
from components.images.builds.build_context import BuildSource, Context
from components.project.run_limit import Limit
from components.project.run_options import RunOptions
from tests.support.catalogue_samples import FileLab

CONTEXT = Context(folder=Path("web"), dockerfile=Path("web/Dockerfile"), ignore=None, digest="new")
MISSING = "this computer has no program that builds images"


@pytest.fixture(autouse=True)
def no_builder(monkeypatch):
    monkeypatch.setattr(builder.shutil, "which", lambda _: None)
    monkeypatch.setattr(builder, "succeeds", lambda _: False)


@pytest.fixture
def check(monkeypatch):
    def checked(*deployed, is_preview=False, stack="notes", **context):
        kind, warnings = "pulumi-python:dynamic/cloudlet:BuiltImage", []
        built = ({"stack": stack, "service": "web", "digest": it} for it in deployed)
        state = [{"type": kind, "outputs": outputs} for outputs in built]
        monkeypatch.setattr(builder_check, "_is_real", lambda: True)
        monkeypatch.setattr(builder_check.program_state, "if_readable", lambda: state)
        monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: is_preview)
        monkeypatch.setattr(pulumi, "warn", warnings.append)
        builder_check.check({"notes": {"web": replace(CONTEXT, **context)}})
        return warnings

    return checked


@pytest.mark.parametrize("deployed", [(), ("old",)])
def test_up_refuses_a_build_and_a_preview_warns_of_it(check, deployed):
    with pytest.raises(ComposeError, match=f"must build notes_web, but {MISSING}") as refused:
        check(*deployed)
    assert check(*deployed, is_preview=True) == [str(refused.value)]


def test_a_deployed_build_needs_no_builder(check):
    assert check("new") == []


def test_an_undo_needs_no_builder_despite_edited_files(check):
    assert check("old", pinned="notes/web:earlier") == []


def test_a_promoted_build_needs_no_builder(check):
    source = BuildSource(stack="staging", repository="staging/web", rebuilt=0)
    assert check("new", stack="staging", source=source) == []
    with pytest.raises(ComposeError, match="must build notes_web"):
        check("old", stack="staging", source=source)


def test_a_program_that_cannot_read_its_state_may_need_no_builder(monkeypatch):
    monkeypatch.setattr(builder_check, "_is_real", lambda: True)
    monkeypatch.setattr(builder_check.program_state, "is_inline", lambda: True)
    monkeypatch.setattr(builder_check.program_state, "is_mocked", lambda: False)
    monkeypatch.setattr(builder_check.program_state, "if_readable", lambda: None)
    monkeypatch.delenv("PULUMI_BACKEND_URL", raising=False)
    monkeypatch.setattr(builder, "why_missing", lambda: pytest.fail("no build is certain"))
    builder_check.check({"notes": {"web": CONTEXT}})


def test_a_stack_whose_edits_wait_needs_no_builder(check, monkeypatch):
    for name, value in RunOptions(limit=Limit(stacks=["wiki"]).dump()).variables().items():
        monkeypatch.setenv(name, value)
    assert check("old") == []


@pytest.mark.parametrize(
    ("owner", "name"), [(builder.shutil, "which"), (builder, "succeeds")], ids=["buildah", "buildx"]
)
def test_either_builder_is_enough(check, monkeypatch, owner, name):
    monkeypatch.setattr(owner, name, lambda _: True)
    assert check() == []


@pytest.mark.parametrize("web", ["build: .", "image: web"])
def test_add_warns_of_a_stack_that_builds(tmp_path, web):
    (folder := tmp_path / "notes").mkdir()
    (folder / "Dockerfile").write_text("FROM scratch\n")
    (folder / "compose.yaml").write_text(f"services: {{web: {{{web}}}}}")
    assert (MISSING in FileLab.at(tmp_path).add_path("notes")) == web.startswith("build")
