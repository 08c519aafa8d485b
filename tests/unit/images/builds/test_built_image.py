"""An image of a stack's own: built and pushed when it has changed, and only then."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from pulumi.output import Unknown

from cloudlet.operations.updates import earlier_builds
from components.base.errors import CloudletError
from components.compose.build_names import BuildName, name_of
from components.images import pinned_builds
from components.images.builds import built_image, pushing
from components.images.builds.build_context import Context
from components.images.builds.builder import BuildRequest, TunnelPorts
from components.images.builds.built_image import BuiltImageProvider
from components.images.versions.lock_file import EarlierBuild, LockFile, StackLock
from components.remote import tunnel
from components.remote.ssh import CommandResult, Host, PhoneError, UnreachableError
from components.state.raw import dynamic
from tests.support.fake_registry import HOST, Registry

SWEEP = "docker exec -i cloudlet-registry sh -s"
DIGEST = f"sha256:{'a' * 64}"
PROPS: dict[str, Any] = {
    "stack": "hello",
    "service": "web",
    "repository": "hello/web",
    "folder": "stacks/hello",
    "dockerfile": "stacks/hello/Dockerfile",
    "ignore": "",
    "digest": "1" * 64,
    "target": "",
    "args": {"TOKEN": "secret-token"},
    "secrets": {"npm": "a2V5LW9mLW5wbQ=="},
    "hidden": ["secret-token", "key-of-npm"],
    "platforms": ["linux/arm/v7", "linux/arm64"],
    "place": {"name": "phone-1", "address": "192.168.8.11", "port": 5080.0},
    "phone": HOST.to_inputs(),
    "storage": "2026-11-30",
    "phones": [],
    "__preview": False,
}


class Builder:
    """Pushes what it is told to, or fails."""

    def __init__(self, registry: Registry) -> None:
        self.registry = registry
        self.orders: list[tuple[BuildRequest, str]] = []
        self.fails = ""

    def push(self, order: BuildRequest, reference: str, _ways: TunnelPorts, step: Any) -> None:
        step("STEP 1/1: FROM scratch")
        self.orders.append((order, reference))
        if self.fails:
            raise CloudletError(self.fails)
        repository, _, tag = reference.rpartition(":")
        self.registry.put(repository, tag, *order.platforms)


class Phone:
    """The registry's phone: what was run on it, and how full it is."""

    def __init__(self) -> None:
        self.commands: list[str] = []
        self.free_mb = 9000
        self.docker = 0

    def run(self, command: str, **_: Any) -> CommandResult:
        self.commands.append(command)
        answer = f"Filesystem x\n/dev/x 9 9 {self.free_mb} 9 /\n" if " df " in command else ""
        return CommandResult(status=self.docker, stdout=answer, stderr="")


class Made:
    def __init__(self) -> None:
        self.registry = Registry()
        self.builder = Builder(self.registry)
        self.phone = Phone()


@pytest.fixture
def made(monkeypatch: pytest.MonkeyPatch) -> Iterator[Made]:
    here = Made()
    with here.registry.serving() as session:

        @contextmanager
        def connect(host: Host) -> Iterator[Any]:
            yield SimpleNamespace(host=host, open_port=session.open_port, run=here.phone.run)

        monkeypatch.setattr(pushing, "connect", connect)
        monkeypatch.setattr(tunnel, "connect", connect)
        monkeypatch.setattr(pushing.builder, "find", lambda *_: here.builder)
        yield here


def created(**changes: Any) -> dict[str, Any]:
    return BuiltImageProvider().create(PROPS | changes).outs or {}


def updated(olds: dict[str, Any], **changes: Any) -> dict[str, Any]:
    return BuiltImageProvider().update("", olds, PROPS | changes).outs or {}


def test_a_service_is_given_what_was_pushed_and_no_tag_that_may_move(made: Made) -> None:
    outs = created()
    ((order, reference),) = made.builder.orders
    digest = made.registry.tags["hello/web"][outs["tag"]]
    assert outs["reference"] == f"192.168.8.11:5080/{reference}@{digest}"
    assert (order.platforms, order.args) == (PROPS["platforms"], PROPS["args"])
    assert (order.secrets, order.hidden) == ({"npm": b"key-of-npm"}, PROPS["hidden"])


def test_a_new_state_uses_the_build_that_the_registry_has_of_the_same_files(made: Made) -> None:
    assert created() == created()
    assert len(made.builder.orders) == 1


def test_nothing_secret_is_in_the_state(made: Made) -> None:
    outs = str(created())
    for secret in ("secret-token", "key-of-npm", "a2V5LW9mLW5wbQ"):
        assert secret not in outs


@pytest.mark.parametrize(
    "change",
    [
        {"digest": "2" * 64},
        {"platforms": ["linux/arm/v7"]},
        {"storage": "2026-12-01"},
        {"place": {**PROPS["place"], "address": "192.168.8.12"}},
    ],
)
def test_what_changes_the_image_or_where_it_is_builds_anew(change: dict[str, Any]) -> None:
    assert BuiltImageProvider().diff("", PROPS, PROPS | change).changes


@pytest.mark.parametrize(
    "change",
    [
        {"folder": "/elsewhere"},
        {"args": {}},
        {"secrets": {}, "hidden": []},
        {"phone": {}},
        {"__preview": True},
        {"platforms": Unknown()},
        {"storage": Unknown()},
    ],
)
def test_other_inputs_do_not_rebuild_the_image(change: dict[str, Any]) -> None:
    assert not BuiltImageProvider().diff("", PROPS, PROPS | change).changes


def test_a_preview_says_what_it_would_build(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(built_image, "echo_once", print)
    news = PROPS | {"__preview": True}
    BuiltImageProvider().check({}, news)
    assert capsys.readouterr().out == "hello: would build web for linux/arm/v7, linux/arm64\n"
    BuiltImageProvider().check({}, news | {"platforms": Unknown()})
    assert capsys.readouterr().out == (
        "hello: would build web for the processors that its phones report at first contact\n"
    )
    BuiltImageProvider().check(PROPS, news)
    BuiltImageProvider().diff("", PROPS, news)
    assert capsys.readouterr().out == "", "it is there already"
    BuiltImageProvider().diff("", PROPS, news | {"digest": "2" * 64})
    assert capsys.readouterr().out == "hello: would build web for linux/arm/v7, linux/arm64\n"
    BuiltImageProvider().check({}, PROPS)
    assert capsys.readouterr().out == "", "an `up` says what it does when it does it"


def test_the_two_images_before_stay_for_whoever_rolls_back(made: Made) -> None:
    outs = created()
    tags = [outs["tag"]]
    for number in range(2, 6):
        outs = updated(outs, digest=str(number) * 64)
        tags.append(outs["tag"])
    assert set(made.registry.tags["hello/web"]) == set(tags[-3:])
    assert made.phone.commands == [SWEEP] * 2


def test_the_same_image_for_other_processors_has_another_tag(made: Made) -> None:
    assert created()["tag"] != created(platforms=["linux/arm64"])["tag"]


def test_an_image_that_is_not_in_the_registry_any_more_is_built_anew(made: Made) -> None:
    outs = created()
    assert BuiltImageProvider().read("", outs).outs == outs
    made.registry.manifests.clear()
    seen = BuiltImageProvider().read("", outs).outs or {}
    assert BuiltImageProvider().diff("", seen, PROPS).changes


def test_a_stack_that_goes_takes_its_images_from_the_registry(made: Made) -> None:
    other = made.registry.put("hello/db", "1", "linux/arm64")
    BuiltImageProvider().delete("", created())
    assert set(made.registry.manifests) == set(other)


def test_a_failing_build_names_the_service_and_ends_with_the_builders_words(made: Made) -> None:
    made.builder.fails = "buildah failed. Its last lines:\n  make: no rule"
    with pytest.raises(PhoneError) as caught:
        created()
    assert str(caught.value) == (
        "stacks.hello: services.web.build: buildah failed. Its last lines:\n  make: no "
        "rule\nCorrect this, then `make up` builds it."
    )
    assert made.phone.commands[-1] == SWEEP, "what was pushed in vain is taken away"


def test_where_a_version_runs_already_a_failing_build_says_that_it_runs_on(made: Made) -> None:
    outs = created()
    made.builder.fails = "buildah failed. Its last lines:\n  make: no rule"
    with pytest.raises(PhoneError) as caught:
        updated(outs, digest="2" * 64)
    assert str(caught.value).splitlines()[-1] == (
        "The old version still runs. Correct this, then `make up` builds it."
    )


def test_steps_pass_and_what_was_built_for_whom_is_reported(
    made: Made, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    shown: list[str] = []
    monkeypatch.setattr(pushing, "show", shown.append)
    created()
    assert shown == [
        "hello: web: building for linux/arm/v7, linux/arm64",
        "hello: web: STEP 1/1: FROM scratch",
    ]
    told = capsys.readouterr().out
    assert re.fullmatch(
        r"hello: web: built for linux/arm/v7, linux/arm64 and in the registry after .* s, "
        r"as build \w{6}\n",
        told,
    )


def test_a_registry_whose_phone_is_full_says_so(made: Made) -> None:
    made.builder.fails, made.phone.free_mb = "buildah failed. Its last lines:\n  500", 3
    with pytest.raises(PhoneError) as caught:
        created()
    assert str(caught.value).splitlines()[-1] == (
        "phone-1 has only 3 MB left for Docker, so its registry cannot store the image; free some "
        "space on the phone (`docker system prune`), or write a different phone into "
        "cloudlet:registry"
    )


def test_a_phone_that_dies_while_an_image_is_pushed_is_named(
    made: Made, monkeypatch: pytest.MonkeyPatch
) -> None:
    made.builder.fails = "buildah failed. Its last lines:\n  EOF"
    alive = pushing.connect
    calls = iter([alive])

    def connect(host: Host) -> Any:
        for each in calls:
            return each(host)
        raise UnreachableError("phone-1 does not answer at 192.0.2.1:22: it is off.")

    monkeypatch.setattr(pushing, "connect", connect)
    with pytest.raises(PhoneError) as caught:
        created()
    last = str(caught.value).splitlines()[-1]
    assert last.startswith(
        "phone-1 does not answer at 192.0.2.1:22: it is off. phone-1 has the lab's registry. Run"
    )


def test_a_registry_that_stops_while_an_image_is_pushed_is_named(made: Made) -> None:
    made.builder.fails, made.phone.docker = "buildah failed. Its last lines:\n  EOF", 1
    with pytest.raises(PhoneError) as caught:
        created()
    assert str(caught.value).splitlines()[-1] == (
        "phone-1: the lab's registry does not run; `make refresh up` repairs it"
    )


def test_a_registry_whose_phone_is_off_is_reported_and_stops_no_refresh_and_no_destroy(
    made: Made, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    outs = created()

    def connect(_host: Host) -> Any:
        raise UnreachableError("phone-1 does not answer at 192.0.2.1:22: it is off.")

    monkeypatch.setattr(pushing, "connect", connect)
    with pytest.raises(PhoneError) as caught:
        updated(outs, digest="2" * 64)
    assert str(caught.value) == (
        "phone-1 does not answer at 192.0.2.1:22: it is off. phone-1 has the lab's registry. "
        "Running services continue. But until the phone is back, cloudlet cannot build images, "
        "and other phones cannot pull them. Start the phone. If the phone is broken, write "
        "cloudlet:registry: {phone: "
        "…} and run `make up`, which builds all images again"
    )
    assert BuiltImageProvider().read("", outs).outs == outs
    BuiltImageProvider().delete("", outs)
    assert "phone-1 does not answer" in capsys.readouterr().out


def test_an_earlier_releases_build_with_another_umask_is_kept(made: Made) -> None:
    olds, now = created(), {"digest": "2" * 64, "former": [PROPS["digest"]], "rebuilt": 0.0}
    assert not BuiltImageProvider().diff("", olds, PROPS | now).changes
    assert created(**now)["reference"] == olds["reference"]
    assert len(made.builder.orders) == 1


def test_files_that_become_readable_are_built_again() -> None:
    strict, usual = PROPS | {"unreadable": 3.0}, PROPS | {"unreadable": 0.0}
    assert BuiltImageProvider().diff("", strict, usual).changes
    assert not BuiltImageProvider().diff("", usual, strict).changes


def test_the_rollback_of_an_update_gets_the_image_that_ran_before(made: Made) -> None:
    olds = created()
    assert BuiltImageProvider().diff("", olds, PROPS | {"rebuilt": 7.0}).changes
    news = updated(olds, rebuilt=7.0)
    assert news["tag"] != olds["tag"]
    assert updated(news, rebuilt=0.0)["reference"] == olds["reference"]
    assert len(made.builder.orders) == 2


def check_out(monkeypatch: pytest.MonkeyPatch, letter: str) -> None:
    def name(build_hash: str, *_: Any) -> BuildName:
        return BuildName(hash=build_hash, commit=letter * 40)

    monkeypatch.setattr(pushing.build_origin, "name", name)


def test_the_same_files_keep_their_reference_under_a_later_commit(made, monkeypatch) -> None:
    check_out(monkeypatch, "a")
    first = created()
    assert str(name_of(first["reference"])) == "commit aaaaaaaa"
    check_out(monkeypatch, "b")
    assert not BuiltImageProvider().diff("", first, PROPS).changes
    assert created()["reference"] == first["reference"], "after a lost state"
    second = updated(first, digest="2" * 64)
    assert str(name_of(second["reference"])) == "commit bbbbbbbb"
    check_out(monkeypatch, "c")
    assert updated(second)["reference"] == first["reference"], "after a revert"
    made.registry.tags.clear()
    assert updated(first, storage="new")["reference"] == first["reference"], "in a new registry"


def test_an_earlier_releases_build_keeps_its_tag(made) -> None:
    tag = BuildName.of_tag(created()["tag"]).hash
    made.registry.tags.clear()
    made.registry.put("hello/web", tag, *PROPS["platforms"])
    assert updated(created(), storage="new")["tag"] == tag


def test_the_state_has_the_file_lists_of_the_builds_that_the_registry_keeps(made) -> None:
    builds = [created(files="1 a")]
    for number in "234":
        builds.append(updated(builds[-1], digest=number * 64, files=f"{number} a"))
    assert builds[-1]["earlier_files"] == {it["tag"]: it["files"] for it in builds[1:3]}


def test_pulumis_own_preview_names_the_commit_and_the_changed_files(monkeypatch, capsys) -> None:
    check_out(monkeypatch, "b")
    news = PROPS | {"__preview": True, "digest": "2" * 64, "files": "1 web.py\n1 2.sql"}
    BuiltImageProvider().diff("", PROPS | {"files": "1 web.py"}, news)
    assert capsys.readouterr().out.endswith(
        ", from commit bbbbbbbb; changed since its last build: 2.sql (new)\n"
    )


def test_reverted_files_get_the_very_image_that_they_had(made: Made) -> None:
    first = created()
    again = updated(updated(first, digest="2" * 64))
    assert (again["reference"], len(made.builder.orders)) == (first["reference"], 2)


def test_failed_builds_do_not_push_out_the_one_that_an_undo_needs(
    made: Made, monkeypatch: pytest.MonkeyPatch
) -> None:
    good = created(users=["hello_web"])
    outs = bad = updated(good, digest="2" * 64, users=["hello_web"])
    running = [SimpleNamespace(name="hello_web", image=bad["reference"])]
    monkeypatch.setattr(built_image.DeployedService, "all", lambda _: running)
    for number in range(3, 8):
        outs = updated(outs, digest=str(number) * 64, users=["hello_web"])
    assert set(made.registry.tags["hello/web"]) == {good["tag"], bad["tag"], outs["tag"]}
    made.builder.fails = "nothing may be built"
    pinned = updated(outs, digest="8" * 64, pinned=good["reference"])
    assert pinned["reference"] == good["reference"]
    assert not BuiltImageProvider().diff("", pinned, PROPS | {"pinned": good["reference"]}).changes
    assert BuiltImageProvider().diff("", pinned, PROPS | {"digest": "8" * 64}).changes


def test_the_undone_code_does_not_replace_a_pinned_build_that_is_lost(made: Made) -> None:
    with pytest.raises(PhoneError, match="no longer has the build of web"):
        created(pinned=f"192.168.8.11:5080/hello/web:0ddba1@sha256:{'0' * 64}")
    assert not made.builder.orders


@pytest.mark.parametrize("at_undo", ["2", "3"], ids=["edited later", "edited before the undo"])
def test_a_pin_that_an_edit_has_ended_does_not_return_with_the_undone_files(
    made, monkeypatch, at_undo
):
    image = (good := created())["reference"]
    pinned = updated(updated(good, digest="2" * 64), digest=at_undo * 64, pinned=image)

    def pins(outputs, undone="2" * 64):
        """Returns the pin for the undone files in `up`, and in the undo of a later update."""
        state = [{"type": dynamic("BuiltImage"), "outputs": outputs}]
        monkeypatch.setattr(pinned_builds.program_state, "if_readable", lambda: state)
        context = Context(folder=Path(), dockerfile=Path("f"), ignore=None, digest=undone)
        own = StackLock(builds={"hello_web": EarlierBuild.instead_of(undone, image)})
        contexts = pinned_builds.apply({"hello": {"web": context}}, LockFile(stacks={"hello": own}))
        lab = SimpleNamespace(stack=SimpleNamespace(resources=lambda: state))
        kept = earlier_builds._in_force(SimpleNamespace(stack="hello", lab=lab), own)
        return contexts["hello"]["web"].pinned, [build.image for build in kept.values()]

    assert pins(pinned) == (image, [image])
    edited = updated(pinned, digest="3" * 64)
    assert pins(edited) == pins(updated(edited, digest="2" * 64)) == ("", [])
    # An undo of that edit has written the lock file, and was killed before its `up`.
    assert pins(edited, "3" * 64) == (image, [image])


def test_an_edit_that_only_the_present_digest_shows_is_built(made: Made) -> None:
    first = created()
    assert updated(first, digest="2" * 64, former=[first["digest"]])["tag"] != first["tag"]
    assert len(made.builder.orders) == 2
