"""What the calls of Pulumi's engine leave in the record of deployments."""

from contextlib import suppress
from types import SimpleNamespace

import pytest
from pulumi.runtime.proto.resource_pb2 import RegisterResourceRequest, RegisterResourceResponse

from components import pulumi_compat
from components.base.polling import wait_until
from components.dynamic import recording
from components.history import notes, store
from components.history.notes import NoteKind
from components.history.record import History, Source
from components.project import run_options
from components.project.run_limit import Limit
from components.project.run_options import RunOptions
from components.remote.parallel import in_background
from components.remote.ssh import Host, PhoneError
from components.stacks.compatibility import CompatibilityProvider
from components.stacks.rollouts.rollout_props import deployed_service

ENGINE = "127.0.0.1:1"
DIGEST = f"sha256:{'1' * 64}"
ROLLOUT = SimpleNamespace(service_in=deployed_service, changes_lab=True)


def host(name):
    return Host(name=name, host=name, port=22, user="u", key_file="k", host_key="key")


def props(stack, image="web:1", **more):
    spec = {"TaskTemplate": {"ContainerSpec": {"Image": f"{image}@{DIGEST}"}}}
    managers = [host("a").to_inputs()]
    return {
        "service": f"{stack}_web",
        "spec": spec,
        "image_name": image,
        "managers": managers,
    } | more


@pytest.fixture
def phones(monkeypatch, tmp_path):
    """Each phone's copy of the record."""
    copies = {}

    def write(history, to):
        copies[to.name] = History.merged([copies.get(to.name, History()), history])
        return copies[to.name]

    monkeypatch.setattr(store, "_read", lambda source: copies.get(source.name, History()))
    monkeypatch.setattr(store, "_write", write)
    monkeypatch.setattr(recording, "engine_address", lambda: ENGINE)
    monkeypatch.setattr(recording, "current_source", lambda _: Source(commit="c"))
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setattr(recording, "_store_success", lambda: None)
    notes.begin(ENGINE)
    return copies


def call(method, stack, *sides, changes=True, fails=False):
    with suppress(PhoneError), recording.step(stack, method, ROLLOUT, sides) as passed:
        if fails:
            raise PhoneError("crashes")
        passed(SimpleNamespace(changes=changes))


def roll_out(stack, image="web:1", *, fails=False):
    old, new = props(stack), props(stack, image)
    recording.expect(stack, [f"{stack}_web"])
    call("check", stack, old, new)
    call("diff", stack, old, new, changes=old != new)
    if old != new:
        call("update", stack, old, new, fails=fails)


def end(phones, phone="a"):
    recording._store_end()
    return phones[phone].last


def test_a_run_is_unfinished_until_its_end_and_then_has_the_images(phones):
    roll_out("wiki", "web:2")
    assert phones["a"].last.result == "unfinished"
    notes.add(NoteKind.SUCCEEDED, "wiki")
    run = end(phones)
    assert (len(phones["a"].runs), run.result) == (1, "deployed")
    assert (run.changes[0].old, run.changes[0].new) == (
        f"web:1@{DIGEST[:19]}",
        f"web:2@{DIGEST[:19]}",
    )


@pytest.mark.parametrize(
    ("noted", "result", "of_wiki"),
    [
        ([(NoteKind.SUCCEEDED, "wiki")], "deployed", "deployed"),
        ([(NoteKind.SUCCEEDED, "wiki", "left out")], "partial", "deployed"),
        ([(NoteKind.UNDELETED,), (NoteKind.SUCCEEDED, "wiki")], "deployed", "deployed"),
        # A replaced resource's old copy has the URN of its successor, which the engine has checked.
        ([(NoteKind.UNDELETED, "wiki"), (NoteKind.SUCCEEDED, "wiki")], "partial", "deployed"),
        (
            [(NoteKind.SUCCEEDED, "wiki"), (NoteKind.ROLLED_BACK, "wiki")],
            "rolled back",
            "rolled back",
        ),
        ([(NoteKind.REFUSED, "wiki")], "refused", "refused"),
        # The program has raised an error, or the user has interrupted the deletions.
        ([], "failed", "deployed"),
    ],
)
def test_a_run_without_a_failed_step_is_not_therefore_deployed(phones, noted, result, of_wiki):
    roll_out("wiki", "web:2")
    for note in noted:
        notes.add(*note)
    run = end(phones)
    assert (run.result, run.applications) == (result, {"wiki": of_wiki})


def test_a_failure_names_its_application_and_one_that_was_not_reached(phones):
    roll_out("blog")
    roll_out("wiki", "web:2", fails=True)
    recording.expect("shop", ["shop_web"])
    call("diff", "shop", props("shop"), props("shop"), changes=False)  # as in a refresh
    assert end(phones).applications == {"blog": "deployed", "wiki": "failed", "shop": "partial"}


@pytest.mark.parametrize("sends_files", [False, True])
def test_only_a_change_is_listed(phones, sends_files):
    roll_out("wiki")
    notes.add(NoteKind.FILES_CHANGED, *["wiki"] * sends_files)
    notes.add(NoteKind.SUCCEEDED, "wiki")
    assert (end(phones).is_listed, phones["a"].running) == (sends_files, Source(commit="c"))


def test_the_program_ends_only_when_its_success_is_recorded(phones, tmp_path):
    roll_out("wiki", "web:2")
    in_background(lambda: (notes.await_success(ENGINE), recording._store_end()))
    assert wait_until(lambda: [*tmp_path.glob("*.recording")], 10)
    notes.add_success(["wiki"])
    assert (phones["a"].last.result, [*tmp_path.iterdir()]) == ("deployed", [])


def test_a_preview_records_nothing(phones):
    roll_out("wiki")
    recording._store_end()
    assert not phones


def test_a_destroy_claims_no_commit(phones):
    call("delete", "wiki", props("wiki"))
    CompatibilityProvider().delete("wiki", {"stack": "wiki"})
    run = end(phones)
    assert (run.result, run.source, run.applications) == ("removed", Source(), {"wiki": "removed"})


@pytest.mark.parametrize(("is_whole", "result"), [(True, "removed"), (False, "partial")])
def test_a_limited_run_tells_a_removed_application_from_a_removed_service(phones, is_whole, result):
    roll_out("blog")
    call("delete", "wiki", props("wiki"))
    if is_whole:
        CompatibilityProvider().delete("wiki", {"stack": "wiki"})
    notes.add(NoteKind.SUCCEEDED, "blog", "left out")
    run = end(phones)
    assert (run.result, run.applications) == ("partial", {"blog": "deployed", "wiki": result})


@pytest.mark.parametrize(
    ("limit", "of_other", "result"),
    [
        ({"is_whole": True}, "SUCCESS", "deployed"),
        ({"is_whole": True}, "FAIL", "partial"),
        ({}, "SUCCESS", "partial"),
    ],
)
def test_a_limited_run_that_leaves_no_edit_out_is_deployed(
    phones, monkeypatch, limit, of_other, result
):
    monitor = SimpleNamespace(
        RegisterResource=lambda _: RegisterResourceResponse(urn="excluded", result=of_other),
        SignalAndWaitForShutdown=lambda _: None,
    )
    options = RunOptions(limit=Limit(stacks=["wiki"], declared=["wiki"], **limit).dump())
    monkeypatch.setattr(run_options, "current", lambda: options)
    monkeypatch.setattr(pulumi_compat._settings, "get_monitor", lambda: monitor)
    monkeypatch.setattr(pulumi_compat, "_engine_of_program", lambda: ENGINE)
    monkeypatch.setattr(pulumi_compat, "_undeleted", lambda _: [])
    pulumi_compat._wrap_registration()
    pulumi_compat._note_success()
    roll_out("wiki", "web:2")
    with suppress(pulumi_compat._StepError):
        monitor.RegisterResource(
            RegisterResourceRequest(type="pulumi-python:dynamic/cloudlet:Step")
        )
    monitor.SignalAndWaitForShutdown(None)
    assert end(phones).result == result


def test_a_run_that_fails_in_a_phones_setup_leaves_no_commit_running(phones):
    roll_out("wiki")
    notes.add(NoteKind.PHONE_CHANGED)
    assert end(phones).changed


def test_a_new_manager_inherits_the_record_of_the_one_that_it_replaces(phones):
    roll_out("wiki", "web:2")
    first = end(phones)
    vars(recording.shared(recording._Recording)).update(vars(recording._Recording()))
    recording.begin(["b"], [], [host("a")])
    call("check", "wiki", {}, props("wiki", managers=[host(name).to_inputs() for name in "ab"]))
    end(phones, "b")
    assert (phones["b"].runs[0], len(phones["b"].runs)) == (first, 2)


@pytest.mark.parametrize(
    "inputs",
    [
        props("wiki", "example.org/hunter2:1", image_name=None),
        props("wiki", "anna:hunter2@example.org/web:1", image_name="anna:hunter2"),
        {"service": "wiki_web"},
    ],
)
def test_an_image_that_may_have_a_secret_is_not_recorded(inputs):
    assert deployed_service(inputs).image == "(not shown)"
