"""A stack with `stopped: true`."""

from contextlib import nullcontext
from copy import deepcopy
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cloudlet.cli import stopping
from cloudlet.operations.configuration.stopped import set_stopped
from cloudlet.operations.errors import OperationError
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import direct_stop, one_off_place, ps, service_lookup
from cloudlet.operations.volumes import downtime
from cloudlet.program import outputs
from components.compose.identifiers import NOWHERE
from components.compose.service_defaults import as_stopped
from components.placement.groups import volume_groups
from components.remote.ssh import PhoneError
from components.services import holds, jobs
from components.services.holds import Hold
from components.services.one_off import OneOff
from components.services.specs.docker_spec import constraints_of
from components.services.specs.spec_settings import settings
from components.services.unnamed_data import UnnamedData
from components.storage.volumes import anonymous_volumes
from tests.support import imitated_lab
from tests.support.catalogue_samples import FileLab
from tests.support.fake_manager import Manager
from tests.support.home_lab import read, spec_of
from tests.support.imitated_rollouts import LabWithRollouts
from tests.support.swarm_answers import service, swarm

STOPPED = {"stopped": True}
MODES = ("replicated", "replicated-job", "global", "global-job")


@pytest.mark.parametrize(
    "web", [*(f"deploy: {{mode: {it}}}" for it in MODES), "x-cloudlet-schedule: '@daily'"]
)
def test_no_kind_of_service_runs_or_is_missed(tmp_path, web):
    spec = spec_of(read(tmp_path, web, stack=STOPPED))
    assert "global" not in web or NOWHERE in constraints_of(spec)
    assert jobs.schedule_of(spec) is None
    assert dict(settings(spec, str))["stopped"] == "true"
    seen = swarm([service("app_web") | {"Spec": spec}], [])
    assert [it["state"] for it in ps.records(seen, RecordedState())] == ["stopped"]
    with pytest.raises(OperationError, match="app is stopped"):
        service_lookup.task(seen.services[0], seen, {})


def test_a_restore_does_not_start_it(tmp_path):
    spec = spec_of(read(tmp_path, "deploy: {mode: global}", stack=STOPPED))
    before = deepcopy(spec)
    holds.begin(spec, Hold.UPDATE)
    holds.end(spec, Hold.UPDATE)
    assert spec == before


@pytest.mark.parametrize(
    ("deploy", "stack"), [("{}", STOPPED), ("{mode: global}", STOPPED), ("{replicas: 0}", {})]
)
def test_no_one_off_container_writes_while_its_volume_is_replaced(tmp_path, deploy, stack):
    web = f"volumes: ['data:/d'], deploy: {deploy}"
    spec = spec_of(read(tmp_path, web, "volumes: {data: {}}", stack=stack))
    before, deployed = deepcopy(spec), service("app_web") | {"Version": {"Index": 1}, "Spec": spec}
    manager = Manager(services=[deployed], services__app_web=deployed, nodes=[], tasks=[])
    found = SimpleNamespace(swarm_id="s", hosts={}, manager=lambda: nullcontext(manager))

    downtime.stop(found, {"app_data": []}, print)
    with pytest.raises(OperationError, match="has not finished with app_web"):
        one_off_place.refuse_busy_data(spec, swarm([deployed], []), OneOff())

    assert downtime.resume(found, ["app_data"]) == []
    assert spec == before


def test_its_volumes_and_the_proxy_stay_and_only_its_pages_go(tmp_path):
    web = "volumes: ['data:/d'], ports: ['81:81'], deploy: {labels: {cloudlet.page.81: Page}}"
    running, stopped = (
        read(tmp_path, web, "volumes: {data: {}}", stack=it, names={"app": "app_web:80"})
        for it in ({}, STOPPED)
    )
    assert volume_groups(stopped.stacks.values()) == volume_groups(running.stacks.values())
    assert stopped.stacks["cloudlet-names"] == running.stacks["cloudlet-names"]
    assert [*outputs.pages(stopped.stacks.values(), "", stopped.names.pages)] == [
        "All applications"
    ]


def test_start_undoes_what_stop_has_written(tmp_path):
    lab = FileLab.at(tmp_path, stacks={"wiki": {"file": "wiki.yml"}})
    before = lab.written
    set_stopped(lab, "wiki", tmp_path, print, stopped=True)
    assert lab.written["stacks"]["wiki"]["stopped"] is True
    for _ in range(2):
        set_stopped(lab, "wiki", tmp_path, print, stopped=False)
        assert lab.written == before
    with pytest.raises(OperationError, match="did you mean wiki"):
        set_stopped(lab, "wikki", tmp_path, print, stopped=True)


@pytest.mark.parametrize("entry", ["apps/wiki", None, ["apps/wiki"]])
def test_stop_names_an_entry_that_has_no_keys(tmp_path, entry):
    lab = FileLab.at(tmp_path, stacks={"wiki": entry})
    with pytest.raises(OperationError, match=r"stacks\.wiki: must be a mapping"):
        set_stopped(lab, "wiki", tmp_path, print, stopped=True)


@pytest.mark.parametrize("stays_stopped", [False, True])
def test_a_stop_without_pulumi_lasts_until_an_up_that_obeys_the_files(
    tmp_path, monkeypatch, stays_stopped
):
    lab = LabWithRollouts(tmp_path, monkeypatch)
    lab.releases.publish("acme/app")
    web = {"image": "acme/app:1.0.0", "volumes": ["data:/data"]}
    lab.stacks = {name: {"services": {"web": web}, "volumes": {"data": {}}} for name in "xy"}
    assert lab.up() == 0
    revision = lab.revisions["y_web"]
    assert direct_stop.stop(lab.machines["a"], "x", print)
    assert [*lab.tasks] == ["y_web"]
    if stays_stopped:
        place = imitated_lab.place
        monkeypatch.setattr(
            imitated_lab, "place", lambda it, *more: place(it | {"x": as_stopped(it["x"])}, *more)
        )
    assert lab.up() == 0
    assert ("x_web" not in lab.tasks, lab.revisions["y_web"]) == (stays_stopped, revision)
    assert not direct_stop.stop(lab.machines["a"], "z", print)


def test_a_stop_without_pulumi_deletes_no_data_in_an_anonymous_volume(tmp_path, monkeypatch):
    lab = LabWithRollouts(tmp_path, monkeypatch)
    lab.releases.publish("acme/app")
    lab.stacks = {"x": {"services": {name: {"image": "acme/app:1.0.0"} for name in ("app", "db")}}}
    assert lab.up() == 0
    unnamed = {"x_db": [UnnamedData(service="x_db", image="1", volume="2", path="/data")]}
    monkeypatch.setattr(anonymous_volumes, "_on_phone", lambda _, name: unnamed.get(name, []))
    monkeypatch.setattr(direct_stop.host_cache, "all_hosts", lambda _: lab.hosts)
    with pytest.raises(PhoneError, match="x_db has data in /data"):
        direct_stop.stop(lab.machines["a"], "x", print)
    assert sorted(lab.tasks) == ["x_app", "x_db"]


@pytest.mark.parametrize(
    ("stopped", "deployed", "status"), [(True, 1, 0), (True, 130, 130), (False, 1, 1)]
)
def test_only_a_stop_goes_on_after_a_refusal_and_not_after_ctrl_c(
    monkeypatch, stopped, deployed, status
):
    directly = Mock(return_value=True)
    for name, value in {
        "prepare": Mock(),
        "set_stopped": Mock(),
        "_stop_directly": directly,
    }.items():
        monkeypatch.setattr(stopping, name, value)
    monkeypatch.setattr(stopping.lifecycle, "deploy", lambda *_, **__: deployed)
    assert stopping.set_and_deploy("a", "x", stopped=stopped, yes=False, verbose=False) == status
    assert directly.called == (status == 0)


def test_a_stop_ends_when_the_user_declines_the_deployments_question(monkeypatch):
    directly = Mock(return_value=True)
    monkeypatch.setattr(stopping, "_stop_directly", directly)
    for name in ("prepare", "set_stopped"):
        monkeypatch.setattr(stopping, name, Mock())
    monkeypatch.setattr(stopping.lifecycle.limited, "prepare", lambda *_: None)
    monkeypatch.setattr(stopping.lifecycle, "_deploy", lambda *_, **__: None)
    status = stopping.set_and_deploy("a", "x", stopped=True, yes=False, verbose=False)
    assert (status, directly.called) == (1, False)


def test_a_lab_that_is_not_up_gets_no_second_refusal(monkeypatch):
    lab = Mock(swarm_id="", hosts={}, managers=())
    for name in ("prepare", "set_stopped"):
        monkeypatch.setattr(stopping, name, Mock())
    monkeypatch.setattr(stopping.labs, "open_lab", lambda _: lab)
    monkeypatch.setattr(stopping.lifecycle, "deploy", lambda *_, **__: 1)
    assert stopping.set_and_deploy("a", "x", stopped=True, yes=False, verbose=False) == 1
