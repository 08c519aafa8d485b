"""What a plan says before a service is updated."""

from collections.abc import Iterator
from typing import Any

import pytest
from pulumi.output import Unknown

from components.dynamic import targeting
from components.stacks.rollouts.rollout import RolloutProvider
from tests.support.fake_manager import ACCESS, Manager, talking

VOLUME = {"Type": "volume", "Source": "wiki_data", "Target": "/data"}
DATA = {"backed_up": ["wiki_data"]}
BACKUP = (
    "wiki_db: for its new image, `up` pauses the stack and backs up wiki_data. If the new version "
    "fails, the old one returns with that data"
)


@pytest.fixture(autouse=True)
def talk(monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    yield from talking(monkeypatch)


def props(digest: str, image: Any = "db:1", **container: Any) -> dict[str, Any]:
    spec = {
        "Name": "wiki_db",
        "Labels": {"com.docker.stack.namespace": "wiki"},
        "Mode": {"Replicated": {"Replicas": 1}},
        "TaskTemplate": {"ContainerSpec": {"Image": image, **container}},
    }
    parts = Unknown() if isinstance(image, Unknown) else {"image": image.partition("@")[0]}
    known = {"service": "wiki_db", "replicas": 1, "spec_digest": digest * 16, **ACCESS}
    return known | {"spec": spec, "parts": parts}


def plan(olds: dict[str, Any], news: dict[str, Any]) -> list[str]:
    return list(RolloutProvider().reasons(olds, news))


@pytest.mark.parametrize("image", ["db:2", "db:1@sha256:new", Unknown()])
def test_a_new_image_on_a_local_volume_names_the_backup_and_the_pause(image):
    _change, *more = plan(props("a", Mounts=[VOLUME]), props("b", image, Mounts=[VOLUME]) | DATA)
    assert more == [BACKUP]


def test_a_new_build_of_own_code_is_promised_a_backup_but_no_stop():
    news = props("b", "db:2", Mounts=[VOLUME]) | DATA | {"built": True}
    assert plan(props("a", Mounts=[VOLUME]), news) == [
        "wiki_db: image db:1 → db:2",
        "wiki_db: for its new build, `up` first backs up wiki_data",
    ]


@pytest.mark.parametrize("cause", ["trial", "handover"])
@pytest.mark.parametrize("is_refresh", [False, True])
def test_a_forced_rollout_is_a_change_but_not_in_a_refresh(monkeypatch, cause, is_refresh):
    monkeypatch.setattr(targeting, "is_refresh", lambda: is_refresh)
    news = props("a") | {cause: {"is_forced": True}}
    assert RolloutProvider().diff("", props("a"), news).changes is not is_refresh


def test_a_service_of_the_first_release_names_the_backup_only_for_a_new_image():
    olds = props("a")
    del olds["spec"]
    assert BACKUP in plan(olds, props("b", "db:2", Mounts=[VOLUME]) | DATA)
    assert BACKUP not in plan(olds, props("b", "db:1@sha256:same", Mounts=[VOLUME]) | DATA)


def test_a_new_image_names_no_backup_in_a_stack_without_data():
    assert plan(props("a"), props("b", "db:2")) == ["wiki_db: image db:1 → db:2"]


def test_the_same_image_names_no_backup():
    olds = props("a", Mounts=[VOLUME])
    assert BACKUP not in plan(olds, props("b", Mounts=[VOLUME], Env=["A=1"]) | DATA)
    assert plan(olds, olds | {"replicas": 2}) == ["wiki_db: 1 → 2 replicas"]


def refreshed(talk: Any, olds: dict[str, Any], running: dict[str, Any]) -> dict[str, Any]:
    """The state after a refresh that finds the service as ``running`` describes it."""
    service = {"Spec": running["spec"]}
    talk(Manager(services__wiki_db=service, services=[service], tasks=[]))
    outs = RolloutProvider().read("wiki_db", olds).outs
    assert outs is not None
    return outs


CONTINUES = (
    "wiki_db: the state does not know the last change of its environment, as after an "
    "interrupted `up`; `up` continues with what the file says"
)


@pytest.mark.parametrize("image", ["db:1", Unknown()])
def test_after_a_killed_update_nobody_is_blamed_for_the_change(talk, image):
    state = refreshed(talk, props("a", Env=["A=1"]), props("b", Env=["A=2"]))
    lines = plan(state, props("b", image, Env=["A=2"]))
    assert lines[0] == CONTINUES
    assert "somebody" not in "".join(lines)


def test_a_change_by_hand_is_named_beside_a_killed_update(talk):
    state = refreshed(talk, props("a", Env=["A=1"]), props("b", Env=["A=2"], User="root"))
    assert plan(state, props("b", Env=["A=2"]))[:2] == [
        "wiki_db: somebody changed its user; `up` changes it back",
        CONTINUES,
    ]


def test_a_change_by_hand_is_named_if_the_file_changes_something_else_or_nothing(talk):
    olds = props("a", Env=["A=1"])
    state = refreshed(talk, olds, props("a", Env=["A=2"]))
    by_hand = "wiki_db: somebody changed its environment; `up` changes it back"
    assert plan(state, olds) == [by_hand]
    assert plan(state, props("b", "db:2", Env=["A=1"])) == [by_hand, "wiki_db: image db:1 → db:2"]


def test_a_refresh_forgets_a_change_that_is_gone(talk):
    olds = props("a", Env=["A=1"])
    state = refreshed(talk, olds, props("a", Env=["A=2"]))
    assert refreshed(talk, state, olds) == refreshed(talk, olds, olds)


@pytest.mark.parametrize("reference", ["db:5.2@sha256:b", Unknown()])
def test_a_lower_tag_is_compared_with_what_runs_and_not_with_the_old_compose_file(reference):
    olds = props("a", "db:5.3@sha256:a", Mounts=[VOLUME]) | {"parts": {"image": "db:5.1"}}
    lines = plan(olds, props("b", reference, Mounts=[VOLUME]) | {"image_name": "db:5.2"})
    assert lines[0] == "wiki_db: image db:5.3 → db:5.2"
    assert lines[1].startswith("warning: wiki_db: db:5.3 → db:5.2 goes back to an older version")


def test_a_renamed_folder_names_the_volume_with_the_data():
    old, new = ([VOLUME | {"Source": it}] for it in ("wiki_dir-state", "wiki_dir-data-state"))
    _change, warning = plan(props("a", Mounts=old), props("b", Mounts=new))
    assert "starts empty if wiki_dir-data-state is new" in warning
    assert "`name: wiki_dir-state` at /data. `up` holds the stack back" in warning


def test_a_refresh_names_both_images(talk):
    (line,) = plan(refreshed(talk, props("a"), props("a", "db:2")), props("a"))
    assert "somebody changed its image; `up` changes it back from db:2 to db:1, unless" in line
