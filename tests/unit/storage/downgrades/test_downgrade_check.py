"""A deployment checks each stack against the phones' records, and writes them before it starts."""

import json
from contextlib import nullcontext
from dataclasses import replace

import pytest

from components import compose
from components.compose.identifiers import IMAGE_LABEL
from components.compose.storage import home_constraint
from components.images.versions.image_lock import Locked
from components.images.versions.lock_file import StackLock
from components.images.versions.update_record import Stage, Update
from components.placement.pipeline import Ingress, place
from components.remote.ssh import PhoneError
from components.services.holds import Hold
from components.storage.downgrades import (
    downgrade_check,
    downgrade_holds,
    downgrade_inputs,
    image_history,
    image_records,
)
from components.storage.downgrades.downgrade_check import DowngradeCheck, Ruling, rule
from components.storage.downgrades.image_records import SwarmView
from components.storage.downgrades.listings import Listing
from components.storage.downgrades.version_model import VolumeState
from components.storage.unfinished.decision import RollOut, decide
from components.storage.unfinished.snapshot import Snapshot
from components.storage.volumes import in_swarm
from components.storage.volumes.consent import Consent

OLD, NEW = (Locked(image=f"app:{it}", digest=f"sha256:{it}", platforms=()) for it in "12")
NO_CONSENT, FORCED = Consent(), Consent(is_forced=True)
UPDATE = Update(
    stage=Stage.DONE, began=7, old={"x_web": OLD}, new={"x_web": NEW}, volumes=["x_data"]
)


def stack(mount):
    nfs = {"driver_opts": {"type": "nfs", "o": "addr=127.0.0.1", "device": ":/files"}}
    memory = {"driver_opts": {"type": "tmpfs", "device": "tmpfs"}}
    volumes = {"data": {}, "db": {}, "nfs": nfs, "memory": memory}
    services = {"web": {"image": "app:1", "volumes": [mount]}}
    text = json.dumps({"services": services, "volumes": volumes})
    spec = compose.load(text, source="x.yml", stack="x", variables={}, read=str)
    return place({"x": spec}, Ingress(routing="mesh", entry_phone="a"))["x"]


def admit(check, planned, consent):
    verdict = check.verdict(planned)
    ruling = rule("x", verdict, consent)
    warnings = check.record("x", verdict, None if ruling.refusal else planned)
    return replace(ruling, warnings=[*ruling.warnings, *warnings])


class Lab:
    """The manager a, and the worker b with the data. A host is only a name here."""

    def __init__(self):
        self.disks = {"a": {"x_db": VolumeState(is_empty=True)}, "b": {"x_data": VolumeState()}}
        self.view = SwarmView(homes={"x_data": ["b"], "x_db": ["a"]}, managers=["a"])
        self.asked = []

    def read(self, host):
        self.asked.append(host)
        if host not in self.disks:
            raise PhoneError("no answer")
        return dict(self.disks[host])

    def write(self, host, texts):
        for name, text in texts.items():
            volume = self.disks[host].get(name, VolumeState())
            self.disks[host][name] = replace(volume, record=image_history.parse(text))

    def up(self, version, mount="data:/data", consent=NO_CONSENT, **lock):
        planned = downgrade_inputs.planned(
            stack(mount), {"x_web": version.reference()}, StackLock(**lock)
        )
        run = DowngradeCheck({"a": "a", "b": "b"}, nullcontext, (), {"x_data": ["b"]})
        return admit(run, planned, consent)

    def runs(self, version, name="x_web", constraints=(), **labels):
        mounts = [{"Type": "volume", "Source": "x_data", "Target": "/data"}]
        spec = {
            "Name": name,
            "Labels": {"com.docker.stack.namespace": "x", **labels},
            "Mode": {"Replicated": {"Replicas": 1}},
            "TaskTemplate": {
                "ContainerSpec": {"Image": version.reference(), "Mounts": mounts},
                "Placement": {"Constraints": [*constraints]},
            },
        }
        self.view = replace(self.view, specs=[spec], deployed=downgrade_inputs.deployed([spec]))
        return spec

    def update_spec(self, _manager, _path, change):
        (spec,) = self.view.specs
        change(spec)
        self.view = replace(self.view, deployed=downgrade_inputs.deployed([spec]))

    def stop_removed(self):
        return DowngradeCheck({}, nullcontext, ["x_web"], {}).stop_removed(stack("data:/data"))


def fail(*_):
    raise PhoneError("it has failed")


@pytest.fixture
def lab(monkeypatch):
    made = Lab()
    monkeypatch.setattr(image_records, "read", made.read)
    monkeypatch.setattr(image_records, "write", made.write)
    monkeypatch.setattr(image_records.contents, "has_written_files", lambda *_, **__: True)
    monkeypatch.setattr(image_records.contents, "listing", lambda *_, **__: Listing(written=1))
    for module in (downgrade_check, image_records):
        monkeypatch.setattr(module, "view_of", lambda _: made.view)
    monkeypatch.setattr(image_records.image_facts, "look_up", lambda *_: {})
    monkeypatch.setattr(downgrade_holds, "update_spec", made.update_spec)
    monkeypatch.setattr(downgrade_holds.missed_stops, "repeat", lambda *_: None)
    monkeypatch.setattr(in_swarm, "homes", lambda _: made.view.homes)
    return made


@pytest.mark.parametrize("mount", ["data:/data", "/srv/data:/data"])
def test_a_reverted_update_stops_with_the_ways_on_until_it_is_forced(lab, mount):
    assert lab.up(NEW, mount=mount, last_update=UPDATE) == Ruling()
    for _ in range(2):
        first, *ways = lab.up(OLD, mount).refusal.splitlines()
        assert first.startswith("x_web: app:2 → app:1 goes back to an older version")
        commands = ["make update APP=x KEEP=1", "make update APP=x UNDO=1", "make up FORCE=x"]
        assert [way.split("`")[1] for way in ways] == ["git pull", *commands]
    assert lab.up(OLD, mount, FORCED) == Ruling(warnings=[first])
    assert lab.up(OLD, mount=mount) == Ruling()


def test_a_version_that_only_the_lock_file_names_counts_as_updated(lab):
    lab.up(NEW, images={"app:1": NEW})
    assert lab.up(OLD).refusal


def test_a_lower_tag_is_refused_until_it_is_accepted_and_deployed(lab):
    lab.up(NEW)
    first, *_, advice = lab.up(OLD).refusal.splitlines()
    assert ("app:2 → app:1" in first, 'cloudlet.accept: "app:2 to app:1"' in advice) == (True, True)
    assert lab.up(OLD, consent=Consent(phrases=["app:2 to app:1"])) == Ruling(warnings=[first])
    assert lab.up(OLD) == Ruling()


@pytest.mark.parametrize("mount", ["data:/data", "/srv/data:/data"])
def test_an_image_from_portainer_outlives_the_swarm(lab, mount):
    lab.up(OLD, mount=mount)
    lab.runs(NEW)
    image_records.record_deployed(None, {"a": "a", "b": "b"})
    lab.view = replace(lab.view, deployed=[])
    assert "`make refresh up FORCE=x`" in lab.up(OLD, mount=mount).refusal


def test_a_lower_tag_is_refused_in_a_lab_of_an_older_release(lab):
    lab.runs(NEW, **{IMAGE_LABEL: "docker.io/library/app:2"})
    assert "app:2 may have migrated" in lab.up(OLD).refusal


def test_the_update_of_an_older_release_is_protected_before_it_has_a_record(lab):
    lab.runs(NEW, **{IMAGE_LABEL: "app:1"})
    assert "installed by `update` or by hand" in lab.up(OLD).refusal


def test_a_new_home_starts_no_deployed_service_on_newer_data_until_up_admits_it(lab):
    lab.up(NEW, last_update=UPDATE)
    spec, said = lab.runs(OLD), []
    lab.view = replace(lab.view, homes={"x_data": ["lost"]})
    downgrade_holds.before_labels(None, {"b": "b"}, {"x_data": ["b"]}, said.append)
    assert spec["Mode"] == {"Replicated": {"Replicas": 0}}
    assert "x_web has app:1, but app:2 may have migrated" in said[0]

    lab.view = replace(lab.view, homes={"x_data": ["b"]})
    assert lab.up(OLD).refusal
    assert [type(action) for action in decide(Snapshot(specs={"web": spec}))] == [RollOut]


def test_a_home_that_keeps_its_label_is_not_asked(lab):
    lab.runs(OLD)
    downgrade_holds.before_labels(None, {"b": "b"}, {"x_data": ["b"]}, pytest.fail)
    assert not lab.asked


@pytest.mark.parametrize(
    ("name", "is_ours", "stops"),
    [("x_old", True, True), ("x_old", False, False), ("x_web", True, False)],
)
def test_only_the_former_self_of_a_renamed_service_stops_first(
    lab, monkeypatch, name, is_ours, stops
):
    drained = []
    monkeypatch.setattr(downgrade_check, "drain", lambda _, service: drained.append(service))
    lab.runs(OLD, name, [home_constraint("x_data")] * is_ours)
    lab.up(OLD)
    assert not drained
    assert lab.stop_removed() == drained == [name] * stops


def test_the_data_that_a_service_leaves_is_found_on_a_different_phone_after_down(lab):
    lab.runs(OLD)
    lab.up(OLD)
    assert lab.asked == ["b"]
    lab.view = replace(lab.view, specs=[], deployed=[])
    lab.view = replace(lab.view, homes={"x_db": ["a"]})
    assert "`name: x_data` at /data" in lab.up(OLD, "db:/data").refusal


def test_the_old_version_is_admitted_only_after_its_data_is_back(lab):
    lab.up(OLD)
    copy = dict(lab.disks["b"])
    lab.up(NEW, last_update=UPDATE)
    lab.runs(NEW, **{Hold.UPDATE: "1"})
    assert lab.up(OLD).refusal
    lab.disks["b"] = copy
    assert lab.up(OLD) == Ruling()


def test_a_home_that_is_down_is_not_asked_and_stops_only_a_new_image(lab):
    lab.runs(OLD)
    lab.view = replace(lab.view, down=["b"])
    assert lab.up(OLD) == Ruling()
    assert "no phone serves x_data" in lab.up(NEW).refusal
    assert not lab.asked


def test_a_new_image_waits_until_the_home_has_opened_its_store(lab, monkeypatch):
    closed = lab.disks["b"].pop("x_data")
    monkeypatch.setattr(
        downgrade_check.clock, "sleep", lambda _: lab.disks["b"].update(x_data=closed)
    )
    assert lab.up(NEW) == Ruling()


def test_without_a_manager_the_record_still_counts_and_silence_stops_nothing(lab, monkeypatch):
    lab.up(NEW, last_update=UPDATE)
    monkeypatch.setattr(downgrade_check, "view_of", fail)
    assert lab.up(OLD).refusal
    lab.disks.clear()
    assert lab.up(NEW) == Ruling()


def test_a_full_disk_is_only_a_warning(lab, monkeypatch):
    monkeypatch.setattr(image_records, "write", fail)
    (warning,) = lab.up(OLD).warnings
    assert "not recorded" in warning


@pytest.mark.parametrize("mount", ["data:/data:ro", "/var/run/docker.sock:/docker.sock", "/cache"])
def test_a_stack_that_writes_no_data_is_not_checked(mount):
    assert not downgrade_inputs.has_data(stack(mount))


@pytest.mark.parametrize(
    ("mount", "backed_up"),
    [
        ("data:/data", ["x_data"]),
        ("data:/data:ro", []),
        ("nfs:/data", []),
        ("memory:/data", []),
        ("/cache", []),
    ],
)
def test_only_a_written_local_volume_gets_a_pre_update_backup(mount, backed_up):
    assert downgrade_inputs.pinned_data(stack(mount)) == backed_up


def runs_with_bind_mount(lab, **mount):
    spec = lab.runs(OLD)
    bind = {"Type": "bind", "Source": "/srv/notes", "Target": "/data", **mount}
    spec["TaskTemplate"]["ContainerSpec"]["Mounts"] = [bind]
    lab.view = replace(lab.view, deployed=downgrade_inputs.deployed([spec]))


def test_an_empty_volume_replaces_a_written_bind_mount_only_with_consent(lab):
    runs_with_bind_mount(lab)
    refusal = lab.up(OLD, "db:/data").refusal
    assert "x_web leaves its data in the bind mount at /data" in refusal
    assert "create_host_path: false" in refusal
    assert '"bind mount to x_db"' in refusal
    assert not lab.up(OLD, "db:/data", Consent(phrases=["bind mount to x_db"])).refusal


@pytest.mark.parametrize(
    ("bind", "mount"),
    [
        ({}, "data:/data"),
        ({}, "/srv/moved:/data"),
        ({"ReadOnly": True}, "db:/data"),
        ({"Source": "/var/run/docker.sock"}, "db:/data"),
    ],
)
def test_a_volume_that_hides_no_data_of_a_bind_mount_is_deployed(lab, bind, mount):
    runs_with_bind_mount(lab, **bind)
    assert not lab.up(OLD, mount).refusal
