"""A plan names a service's builds by their commits, and lists the changed files."""

from dataclasses import replace

import pytest
from pulumi.output import Unknown

from cloudlet.operations.plan import comparison, markdown, preview
from cloudlet.operations.plan.events import UNKNOWN
from cloudlet.operations.plan.model import ItemKind, ValueChange
from cloudlet.pulumi_run.events import parse
from components.compose.build_names import BuildName
from components.images.builds import file_list
from components.project.plan_data import PLANNED_TAG
from tests.unit.operations.plan.test_service_changes import inputs, plan_of, step
from tests.unit.operations.plan.test_without_state import creation

A, B, C = (BuildName(hash=letter * 12, commit=letter * 40) for letter in "abc")
FILES = {
    A: file_list.dump({"web.py": b"1"}),
    B: file_list.dump({"web.py": b"2", "sql/2.sql": b""}),
    C: file_list.dump({"web.py": b"3", "sql/2.sql": b""}),
}
BUILD = {"repository": "shop/web", "users": ["shop_web"]}


def service_with(runs, built, planned, files, **more):
    """``built`` has the last builds, the newest first."""
    olds, news = inputs("") | {"built": True}, inputs("") | {"built": True}
    image = f"10.0.0.1:5080/shop/web:{runs.tag}@sha256:{'0' * 64}"
    olds["spec"]["TaskTemplate"]["ContainerSpec"]["Image"] = image
    news["spec"]["TaskTemplate"]["ContainerSpec"]["Image"] = Unknown()
    news |= {"file_digest": Unknown(), "parts": Unknown()}
    last, *earlier = built
    old = BUILD | {"files": FILES[last], "tag": last.tag, "earlier": [it.tag for it in earlier]}
    old["earlier_files"] = {it.tag: FILES[it] for it in earlier}
    new = BUILD | {"files": files, PLANNED_TAG: planned.tag} | more.pop("inputs", {})
    (service,) = plan_of(olds, news, BuiltImage=[(old, new), *more.values()]).of_kind(
        ItemKind.SERVICE
    )
    return service


@pytest.mark.parametrize(
    ("planned", "name"),
    [
        (B, "commit bbbbbbbb"),
        (replace(B, commit=A.commit, has_edits=True), "commit aaaaaaaa + edits (bbbbbb)"),
        (replace(B, commit=A.commit), "commit aaaaaaaa (bbbbbb)"),
        (replace(B, commit=""), "build bbbbbb"),
    ],
)
def test_a_new_build_has_its_name_and_its_changed_files(planned, name):
    service = service_with(A, [A], planned, FILES[B])
    assert service.changes == (ValueChange("image", "commit aaaaaaaa", name),)
    assert service.remarks == ("changed files: sql/2.sql (new), web.py",)


def test_after_a_rollback_the_files_are_compared_with_the_running_build():
    assert service_with(A, [B, A], C, FILES[C]).remarks == (
        "changed files: sql/2.sql (new), web.py",
    )


def test_reverted_files_keep_the_name_of_their_first_build():
    service = service_with(B, [B, A], replace(A, commit=C.commit), FILES[A])
    assert service.changes == (ValueChange("image", "commit bbbbbbbb", "commit aaaaaaaa"),)


def test_a_promoted_build_has_the_name_that_it_has_in_staging():
    staging = {"repository": "staging/web", "users": [], "tag": B.tag, "earlier": []}
    source = {"source": {"repository": "staging/web"}}
    planned = replace(B, commit=C.commit)
    tested = service_with(A, [A], planned, FILES[B], inputs=source, staging=staging)
    assert tested.changes == (ValueChange("image", "commit aaaaaaaa", "commit bbbbbbbb"),)
    untested = service_with(A, [A], C, FILES[C], inputs=source, staging=staging)
    assert untested.changes == (ValueChange("image", "commit aaaaaaaa", "[known after up]"),)


def test_the_comment_on_a_pull_request_has_both_commits_and_the_changed_files():
    def side(build, name):
        made = creation("")
        stack, rollout = made.events
        props = made.inputs[rollout.urn] | {"built": True}
        del props["image_name"]
        task = props["spec"]["TaskTemplate"]["ContainerSpec"]
        assert task["Image"] == UNKNOWN
        image = BUILD | {"digest": build.hash, "files": FILES[build]}
        events = [
            parse(step(f"pulumi-python:dynamic/cloudlet:{kind}", key, "create", {}, it, stack.urn))
            for kind, key, it in (
                ("Rollout", "shop-web-rollout", props),
                ("BuiltImage", "shop-web-build", image),
            )
        ]
        known = {events[0].urn: props, events[1].urn: image}
        return comparison.Creation([stack, *events], known, builds=str(name))

    def comment(base, head):
        return markdown.as_markdown(preview.from_events("school", [*comparison.events(base, head)]))

    changed = comment(side(A, A), side(B, B))
    assert "`image` `commit aaaaaaaa` → `commit bbbbbbbb`" in changed
    assert "`changed files: sql/2.sql (new), web.py`" in changed
    assert "No changes." in comment(side(A, A), side(A, B))
