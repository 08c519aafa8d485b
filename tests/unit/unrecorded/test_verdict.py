"""Which objects that the state lacks are adopted, removed or left alone."""

import copy
from contextlib import nullcontext

import pytest

from components.compose import load
from components.compose.identifiers import EARLY_LABEL, MARK_LABEL, NAMESPACE_LABEL
from components.remote.engine_api import EngineError
from components.services import leftovers, stopping
from components.services.specs.adoption import idle_service, network_spec
from components.unrecorded import sweep
from components.unrecorded.ledger import Ledger, marks_of
from components.unrecorded.objects import (
    KINDS,
    Found,
    external_names,
    recorded_in,
    unshared_ids,
    wanted_by,
)
from components.unrecorded.verdict import Verdict, judge

SHOP = """
services: {web: {image: a, secrets: [key], configs: [page], deploy: {mode: replicated}}}
networks: {default: {internal: false}}
secrets: {key: {environment: KEY, name: fixed}}
configs: {page: {content: one}}
"""
EDITED = (
    SHOP.replace("replicated", "global")
    .replace("false", "true")
    .replace("KEY", "OTHER")
    .replace("one", "two")
)
TYPES = {
    "services": "docker:index/service:Service",
    "networks": "docker:index/network:Network",
    "secrets": "docker:index/secret:Secret",
    "configs": "docker:index/serviceConfig:ServiceConfig",
}


def stack(text=SHOP):
    variables = {"KEY": "a", "OTHER": "b"}
    return load(text, source="shop.yml", stack="shop", variables=variables, read=lambda _: b"")


def wanted(kind, text=SHOP):
    return next(one for one in wanted_by(stack(text)) if one.kind == kind)


def made(kind, **labels):
    """Returns the object that cloudlet makes for SHOP, with other ``labels``; None removes one."""
    new = wanted(kind)
    spec = {"Name": new.name, "Labels": {NAMESPACE_LABEL: "shop", MARK_LABEL: new.mark}}
    if kind == "services":
        spec = idle_service("shop", stack().services["web"])
    elif kind == "networks":
        spec = network_spec(new.network, str)
    spec["Labels"] = {key: value for key, value in (spec["Labels"] | labels).items() if value}
    return Found(kind=kind, id=f"id-{kind}", spec=spec)


def unmarked(kind):
    return made(kind, **{MARK_LABEL: None})


def ledger(marks=(), ids=(), **options):
    inputs = {"ledger": {"marks": [*marks], "ids": [*ids], "strays": []}}
    return {"type": "pulumi-python:dynamic/cloudlet:Compatibility", "inputs": inputs, **options}


def announced(**options):
    return ledger(marks_of(wanted_by(stack())), **options)


def resource(found, **options):
    return {"type": TYPES[found.kind], "id": found.id, "inputs": {"name": found.name}, **options}


def verdict(found, saved, text=None):
    files = [stack(text)] if text else []
    new = [one for spec in files for one in wanted_by(spec)]
    return judge([found], saved, new, {name for spec in files for name in external_names(spec)})


@pytest.mark.parametrize("kind", KINDS)
def test_what_pulumi_would_only_forget_is_removed_unless_a_resource_deletes_it(kind):
    saved = [announced(), resource(made(kind), retainOnDelete=True)]
    assert verdict(made(kind), saved).strays == [made(kind)]
    assert not verdict(made(kind), saved, SHOP).strays
    noun = "Drain" if kind == "services" else "SharedObject"
    inputs = {"service": "shop_web", "service_id": f"id-{kind}"}
    deleter = {
        "type": f"pulumi-python:dynamic/cloudlet:{noun}",
        "id": f"id-{kind}",
        "inputs": inputs,
    }
    assert not verdict(made(kind), [*saved, deleter]).strays


@pytest.mark.parametrize("kind", KINDS)
class TestEachKind:
    def test_what_a_killed_run_made_is_adopted_while_the_files_have_it(self, kind):
        decided = verdict(made(kind), [announced()], SHOP)
        assert decided.adoptable(wanted(kind)) == made(kind)
        assert not decided.strays

    @pytest.mark.parametrize("files", [None, EDITED])
    def test_it_is_removed_when_the_files_lack_it_or_need_a_different_one(self, kind, files):
        decided = verdict(made(kind), [announced()], files)
        assert decided.strays == [made(kind)]
        assert not decided.adoptable(wanted(kind, EDITED))

    def test_a_dropped_object_of_an_older_release_is_known_by_its_id(self, kind):
        old, saved = unmarked(kind), [ledger(ids=[f"id-{kind}"])]
        assert verdict(old, saved, SHOP).adoptable(wanted(kind)) == old
        assert verdict(old, saved).strays == [old]

    def test_what_the_state_has_is_left_to_pulumi(self, kind):
        decided = verdict(made(kind), [announced(), resource(made(kind))])
        assert not decided.unrecorded
        assert not decided.strays

    def test_what_is_still_in_use_at_its_deletion_stays_known_unless_it_is_shared(self, kind):
        deleter = {"type": "pulumi-python:dynamic/cloudlet:SharedObject", "id": f"id-{kind}"}
        user = {
            "type": "pulumi-python:dynamic/cloudlet:External",
            "outputs": {"docker_id": f"id-{kind}"},
        }
        recorded = recorded_in([resource(made(kind), retainOnDelete=True)])
        entries = Ledger.read([announced()])
        assert entries.ids_among(recorded, [], unshared_ids([deleter])) == {f"id-{kind}"}
        assert not entries.ids_among(recorded, [], unshared_ids([deleter, user]))

    def test_what_only_the_state_has_is_missing(self, kind):
        saved = [announced(), *(resource(made(one)) for one in KINDS)]
        swarm = [made(one) for one in KINDS if one != kind]
        assert judge(swarm, saved, [], ()).missing == {f"id-{kind}"}

    @pytest.mark.parametrize("saved", [[], [ledger(["services/shop_db replicated"], ["other"])]])
    def test_a_lost_or_outdated_state_removes_nothing(self, kind, saved):
        assert not verdict(made(kind), saved).strays

    def test_somebody_elses_object_stays_even_with_the_stacks_name_and_label(self, kind):
        assert not verdict(unmarked(kind), [announced()]).strays

    def test_a_copy_of_the_labels_is_no_mark(self, kind):
        clone = copy.deepcopy(made(kind))
        clone.spec["Name"] += "-copy"
        assert not verdict(clone, [announced()]).strays

    def test_an_object_without_the_stacks_label_is_not_adopted(self, kind):
        foreign = made(kind, **{MARK_LABEL: None, NAMESPACE_LABEL: None})
        assert not verdict(foreign, [announced()], SHOP).adoptable(wanted(kind))

    def test_what_the_user_retains_is_never_removed(self, kind):
        assert not verdict(made(kind), [announced(retainOnDelete=True)]).strays
        recorded = recorded_in([resource(made(kind), retainOnDelete=True)])
        assert not Ledger.read([announced()]).ids_among(recorded, [])

    def test_the_swarm_is_asked_only_if_the_state_may_lack_an_object(self, kind):
        new = [*wanted_by(stack())]
        every = recorded_in([resource(made(one)) for one in KINDS])
        entries = Ledger.read([ledger(marks_of(new), [old.id for old in every])])
        assert entries.agrees_with(every, new)
        assert not entries.agrees_with([old for old in every if old.kind != kind], new)
        assert not entries.agrees_with(every, [one for one in new if one.kind != kind])


def test_a_secret_with_a_fixed_name_and_unknown_content_is_not_adopted():
    assert not verdict(unmarked("secrets"), [announced()], SHOP).adoptable(wanted("secrets"))


def test_a_network_that_the_files_now_call_external_stays():
    external = SHOP.replace("internal: false", "external: true, name: shop_default")
    assert not verdict(made("networks"), [announced()], external).strays


def test_a_config_whose_content_is_an_output_is_known_by_its_name():
    spec = stack()
    late = [*wanted_by(spec, late=[spec.configs["page"]])]
    saved = [ledger(marks_of(late))]
    decided = judge([made("configs")], saved, late, ())
    assert not decided.strays
    assert decided.unwanted([wanted("configs", EDITED)], ()) == [made("configs")]
    assert judge([made("configs")], saved, [], ()).strays == [made("configs")]


def test_a_job_belongs_to_the_state_as_soon_as_its_rollout_begins():
    drain = {
        "type": "pulumi-python:dynamic/cloudlet:Drain",
        "inputs": {"service": "shop_web", "service_id": ""},
    }
    job = made("services")
    job.spec["Mode"] = {"ReplicatedJob": {}}
    assert verdict(job, [announced(), drain]) == Verdict(strays=[], unfinished=[])
    assert verdict(made("services"), [announced(), drain]).strays == [made("services")]
    assert Ledger.read([announced()]).displaced_jobs([drain]) == {"shop_web"}
    as_job = ledger(marks_of(wanted_by(stack(SHOP.replace("replicated", "replicated-job")))))
    assert not Ledger.read([as_job]).displaced_jobs([drain])


def test_the_state_of_an_older_release_knows_its_secrets_with_a_fixed_name():
    def child(noun, **inputs):
        return {
            "type": f"pulumi-python:dynamic/cloudlet:{noun}",
            "parent": "shop",
            "inputs": inputs,
        }

    fixed = child("FixedNames", contents={"secrets/fixed": {}})
    older, newer = [fixed, child("Compatibility")], [fixed, announced(parent="shop")]
    assert verdict(unmarked("secrets"), older, SHOP).adoptable(wanted("secrets"))
    assert not verdict(unmarked("secrets"), newer, SHOP).adoptable(wanted("secrets"))


def test_a_service_that_started_early_stops_unless_its_rollout_has_begun():
    early = made("services", **{EARLY_LABEL: "yes"})
    assert not verdict(early, [announced()], SHOP).unfinished
    early.spec["Mode"] = {"Replicated": {"Replicas": 1}}
    inputs = {"service": early.name, "service_id": early.id}
    drain = {"type": "pulumi-python:dynamic/cloudlet:Drain", "inputs": inputs}
    assert verdict(early, [announced()], SHOP).unfinished == [early]
    assert verdict(early, [resource(early)]).unfinished == [early]
    assert not verdict(early, [resource(early), drain], SHOP).unfinished
    assert not verdict(early, [], SHOP).unfinished


class Manager:
    """Has the objects of SHOP. Swarm deletes none of them while a service uses them."""

    def __init__(self):
        self.objects = {kind: made(kind) for kind in KINDS}
        self.objects["services"].spec["TaskTemplate"]["Networks"] = [{"Target": "id-networks"}]

    def get(self, path):
        found = self.objects.get(path[1:])
        return [{"ID": found.id, "Id": found.id, "Spec": found.spec}] if found else []

    def delete(self, path):
        kind = path.split("/")[1]
        if kind != "services" and "services" in self.objects:
            raise EngineError("phone-1", 400, "it is in use")
        del self.objects[kind]


@pytest.fixture
def manager(monkeypatch):
    monkeypatch.setattr(stopping, "_stop_tasks", lambda *_: None)
    return Manager()


def test_strays_are_removed_after_their_users_and_each_is_named(manager):
    lines = []
    decided = judge(sweep.list_objects(manager), [announced()], [], ())
    left = sweep.begin(lambda: nullcontext(manager), decided, lines.append)
    assert not manager.objects
    assert not left.strays
    assert not left.own
    assert [line.partition(":")[0] for line in lines] == [f"removed {made(one)}" for one in KINDS]


def test_strays_in_use_are_removed_when_pulumi_has_deleted_their_user(manager):
    saved = [announced(), resource(made("services"))]
    decided = judge(sweep.list_objects(manager), saved, [], ())
    left = sweep.begin(lambda: nullcontext(manager), decided, pytest.fail)
    assert len(manager.objects) == 4
    sweep.postpone(map(sweep.entry, left.strays), ["shop_db"])
    assert leftovers.delete_if_unused(manager, "services", "id-services")
    lines = []
    sweep.remove_postponed(manager, "shop_db", pytest.fail)
    sweep.remove_postponed(manager, "shop_web", lines.append)
    sweep.remove_postponed(manager, "shop_web", pytest.fail)
    assert not manager.objects
    assert len(lines) == 3
