"""A stack that the version check stops gets no service, and keeps no other stack from its own."""

import json
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import pulumi
import pytest

from cloudlet.program import resources
from components import compose, pulumi_compat
from components.handover import service_plan
from components.images.versions.lock_file import LockFile
from components.phone import Phone
from components.placement.pipeline import Ingress, place
from components.project import run_options
from components.services.stack_order import arrange
from components.state.raw import SECRET
from components.storage import gates
from components.storage.downgrades.downgrade_check import DowngradeCheck, Ruling
from components.storage.folders import releases
from components.storage.folders.importer import Importer
from components.storage.swarm_storage import StorageArgs
from components.storage.updates.data_check import DataCheck, Decision
from components.swarm import Member, Swarm, SwarmArgs
from tests.support.compose_app import ROLLOUT
from tests.support.phone_samples import SETTINGS, phone_args
from tests.support.recorder import ANSWERS, Recorder, run

pytestmark = pytest.mark.integration

STACK = "services: {web: {image: 'web:1'}, db: {image: 'db:1', volumes: ['/srv/data:/data']}}"


def program(change=lambda spec: spec, text=STACK, **further):
    texts = {"a": text, "b": text, **further}
    specs = {
        it: compose.load(own, source=it, stack=it, variables={}, read=str)
        for it, own in texts.items()
    }
    specs = place(specs, Ingress(routing="mesh", entry_phone="one"))
    specs["a"] = change(specs["a"])
    lab = SimpleNamespace(
        stacks=specs,
        storage=StorageArgs(lock=LockFile()),
        secret_values=frozenset(),
        contexts={},
        registry_auth={},
        incomplete=None,
    )
    members = {"one": Member(phone=Phone("one", phone_args("one")), role="manager")}
    plan = arrange(specs)
    storage = StorageArgs(plan=plan)
    swarm = Swarm("swarm", SwarmArgs(members=members, settings=SETTINGS, storage=storage))
    resources.stacks(lab, plan, swarm, swarm.docker_provider, None, None, before={})


@pytest.fixture
def seen(monkeypatch):
    """The names of the resources in their order, and the services of each check."""
    found = SimpleNamespace(names=[], rulings={}, starting={}, prepared=[])
    register = Recorder.new_resource

    def new_resource(recorder, args):
        found.names.append(args.name)
        return register(recorder, args)

    def check(_self, spec, planned):
        found.starting[spec.name] = [it.service for it in planned if it.image]
        return Decision(ruling=found.rulings.get(spec.name, Ruling()))

    def stop_removed(_self, spec, _handed_over):
        found.prepared.append(spec.name)
        return []

    monkeypatch.setattr(Recorder, "new_resource", new_resource)
    monkeypatch.setattr(DataCheck, "check", check)
    monkeypatch.setattr(DataCheck, "check_paths", lambda *_: Ruling())
    monkeypatch.setattr(DowngradeCheck, "stop_removed", stop_removed)
    return found


@pytest.fixture
def real(seen, monkeypatch):
    monkeypatch.setattr(pulumi_compat, "is_mocked", lambda: False)
    return seen


def test_a_program_under_pulumis_mocks_asks_no_phone(seen):
    run(program)
    assert not seen.starting


def test_the_stack_of_an_update_runs_before_any_other_begins(real, monkeypatch):
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"updating": "b"}))
    run(program)
    assert {"b-web-rollout", "b-db-rollout"} <= {*real.names[: real.names.index("a")]}
    assert [*real.starting] == ["b", "a"]


@pytest.mark.parametrize(("updating", "deploys_b"), [("", True), ("b", True), ("a", False)])
def test_a_refused_stack_gets_no_service(real, monkeypatch, updating, deploys_b):
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"updating": updating}))
    real.rulings["a"] = Ruling(refusal="it is older")
    with pytest.raises(pulumi.RunError, match=r"has not deployed a, .*\nit is older"):
        run(program)
    assert not {"a-web", "a-db", "a-web-rollout", "a-db-rollout"} & {*real.names}
    assert any(name.startswith("a-default") for name in real.names)
    assert ("b-db-rollout" in real.names) is deploys_b
    assert real.prepared == ["b"] * deploys_b


def test_a_volume_in_doubt_holds_only_the_services_that_need_it(real, monkeypatch):
    text = """
    services:
      db: {image: 'db:1', volumes: ['data:/data']}
      web: {image: 'web:1', depends_on: [db]}
      page: {image: 'page:1'}
    volumes: {data}
    """

    monkeypatch.setitem(ANSWERS["Volumes"], "doubts", {"a_data": "two phones have it"})
    with pytest.raises(pulumi.RunError, match=r"has not deployed a, .*\ntwo phones have it"):
        run(partial(program, text=text))
    rolled_out = {it.removesuffix("-rollout") for it in real.names if it.endswith("-rollout")}
    assert rolled_out == {"a-page", "b-db", "b-web", "b-page"}
    assert (real.starting["a"], real.prepared) == (["a_page"], ["b"])


@pytest.mark.parametrize("is_held", [False, True])
@pytest.mark.parametrize("predecessor", ["a_web", "a_removed"])
def test_a_held_stack_hands_nothing_over(real, monkeypatch, predecessor, is_held):
    step = service_plan.Handover(predecessor=predecessor, successor="b_web", things=("port 80",))
    plan = service_plan.ServicePlan(handovers=(step,))
    monkeypatch.setattr(service_plan, "plan", lambda *_: plan)
    monkeypatch.setattr(service_plan, "stacks_of", lambda _: {predecessor: "a"}, raising=False)
    if is_held:
        real.rulings["a"] = Ruling(refusal="it is older")
    with pytest.raises(pulumi.RunError, match="not deployed a, b,") if is_held else nullcontext():
        run(program)
    assert "b-db-rollout" in real.names
    assert ("b-web-rollout" in real.names) is not is_held


def test_the_trial_of_a_stack_that_needs_a_blocked_successor_is_ended(real, monkeypatch):
    step = service_plan.Handover(predecessor="a_web", successor="b_web", things=("port 80",))
    plan = service_plan.ServicePlan(handovers=(step,))
    monkeypatch.setattr(service_plan, "plan", lambda *_: plan)
    monkeypatch.setattr(service_plan, "stacks_of", lambda _: {"a_web": "a"})
    decisions = {
        "a": Decision(ruling=Ruling(refusal="it is older")),
        "b": Decision(),
        "c": Decision(trial=SimpleNamespace(awaited=["c_db"])),
    }
    ended = []
    monkeypatch.setattr(DataCheck, "check", lambda _, spec, __: decisions[spec.name])
    monkeypatch.setattr(DataCheck, "end_unfinished", lambda _, stack: ended.append(stack))
    needs_b = "services: {db: {image: 'db:1', volumes: ['/srv/c:/data'], depends_on: [b_web]}}"
    with pytest.raises(pulumi.RunError, match="not deployed a, b, c,"):
        run(partial(program, c=needs_b))
    assert {*ended} == {"c"}


def test_two_writers_hold_their_stack_back_and_no_other(real):
    def doubled(spec):
        return replace(spec, services={"db": replace(spec.services["db"], replicas=2)})

    text = "{services: {db: {image: 'postgres:16', volumes: ['data:/data']}}, volumes: {data}}"
    with pytest.raises(pulumi.RunError, match=r"(?s)has not deployed a, .*a_data"):
        run(partial(program, doubled, text))
    assert {"a-db-rollout", "b-db-rollout"} & {*real.names} == {"b-db-rollout"}


VOLUME = {"Type": "volume", "Source": "c_data", "Target": "/data"}


@pytest.mark.parametrize(
    ("mounts", "is_checked"),
    [
        (None, True),
        ([VOLUME], True),
        ([VOLUME | {"ReadOnly": {SECRET: "1", "ciphertext": "x"}}], True),
        ([VOLUME | {"ReadOnly": True}], False),
        ([VOLUME | {"Type": "bind", "Source": "/var/run/docker.sock"}], False),
        ([], False),
    ],
    ids=["not in the state", "had a volume", "encrypted", "only read", "a socket", "no mount"],
)
def test_a_stack_without_mounts_is_checked_if_it_may_have_had_data(
    real, monkeypatch, mounts, is_checked
):
    spec = {"TaskTemplate": {"ContainerSpec": {"Mounts": mounts}}}
    inputs = {"service": "c_web", "spec": spec}
    state = [] if mounts is None else [{"type": ROLLOUT, "urn": "urn::c", "inputs": inputs}]
    monkeypatch.setattr(gates, "program_state", SimpleNamespace(reader=lambda: lambda: state))
    monkeypatch.setattr(DataCheck, "check_paths", lambda *_: Ruling(refusal="it had data"))
    refused = pytest.raises(pulumi.RunError, match=r"has not deployed c, .*\nit had data")
    with refused if is_checked else nullcontext():
        run(partial(program, c="services: {web: {image: 'web:1'}}"))
    assert ("c-web-rollout" in real.names, "b-db-rollout" in real.names) == (not is_checked, True)


def test_a_file_that_would_leave_its_own_volume_gets_the_advice_for_its_mount(real, monkeypatch):
    async def check_shared_files(_self, spec):
        return Ruling(refusal="write its mount as") if spec.name == "a" else None

    monkeypatch.setattr(gates.FolderGate, "check_shared_files", check_shared_files)
    real.rulings["a"] = Ruling(refusal="it leaves its data")
    with pytest.raises(pulumi.RunError, match=r"has not deployed a, .*\nwrite its mount as"):
        run(program)


def test_a_database_on_the_phone_holds_replicas_back(real, monkeypatch):
    text = "services: {web: {image: 'web:1', volumes: ['/srv/a:/a'], deploy: {replicas: 2}}}"
    monkeypatch.setattr(DataCheck, "check_writers", lambda *_: Ruling(refusal="it has one"))
    with pytest.raises(pulumi.RunError, match=r"has not deployed c, .*\nit has one"):
        run(partial(program, c=text))
    assert {"b-db-rollout", "c-web-rollout"} & {*real.names} == {"b-db-rollout"}


def with_folder(spec):
    db = replace(spec.services["db"], pinned_volumes=("a_dir-data",))
    folder = compose.DataFolder(volume="a_dir-data", path="./data", source="/data")
    return replace(spec, services={**spec.services, "db": db}, data_folders=(folder,))


def test_a_stack_gets_no_service_until_its_import_has_ended(real, monkeypatch):
    logged = []

    def bring(importer, stack, folders, _consent):
        importer._show(f"{stack} gets {folders[0].path}")
        return Ruling(refusal="the connection broke")

    monkeypatch.setattr(Importer, "bring", bring)
    monkeypatch.setattr(pulumi, "info", lambda line, **_: logged.append((line, pulumi.get_stack())))
    with pytest.raises(pulumi.RunError, match=r"has not deployed a, .*\nthe connection broke"):
        run(partial(program, with_folder))
    assert ({"a-web", "a-db", "b-db"} & {*real.names}) == {"b-db"}
    assert logged[0] == ("a gets ./data", pulumi.get_stack())
    assert "a is held back" in logged[1][0]


def test_no_import_begins_for_a_stack_that_the_version_check_stops(real, monkeypatch):
    real.rulings["a"] = Ruling(refusal="it is older")
    monkeypatch.setattr(Importer, "bring", lambda *_: pytest.fail("it imports"))
    with pytest.raises(pulumi.RunError, match="it is older"):
        run(partial(program, with_folder))


@pytest.mark.parametrize("updating", ["", "a"])
def test_the_yes_to_an_update_allows_no_large_deletion(real, monkeypatch, updating):
    given = []
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"updating": updating, "yes": True}))
    monkeypatch.setattr(Importer, "bring", lambda *it: given.append(it[-1].yes) or Ruling())
    run(partial(program, with_folder))
    assert given == [not updating]


def test_a_missing_folder_does_not_replace_the_release_on_the_phones(real, monkeypatch):
    folder = compose.DataFolder(volume="a_dir-keys", path="./keys", is_new=True)
    monkeypatch.setattr(releases, "check", lambda due, *_, **__: f"{due[0].path} lacks files")
    change = partial(replace, data_folders=(folder,))
    with pytest.raises(pulumi.RunError, match="keys lacks files"):
        run(partial(program, change, "services: {web: {image: 'web:1'}}"))
