"""Which volumes a lab has, which of them a person chose, and where they come back."""

from __future__ import annotations

import time
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from cloudlet.operations.backup import restore_plan
from cloudlet.operations.backup.archive import BackupVolume
from cloudlet.operations.backup.restore_plan import RestorePlan, plan, target_phone
from cloudlet.operations.errors import OperationError
from cloudlet.operations.volumes.mounted import MountedVolume, parse, select_volumes
from components.base.sizes import format_size
from components.compose.storage import home_constraint
from components.storage.volumes import inventory
from components.storage.volumes.scan_model import Copy, Kind, StoredHomes
from tests.support.operations_samples import a_backup, lab
from tests.support.volume_scans import scan

PHONES = {"phone-1": "manager", "phone-2": "worker", "phone-3": "worker"}


def service(name: str, *mounts: dict[str, Any], **more: Any) -> dict[str, Any]:
    stack = name.partition("_")[0]
    spec = {
        "Name": name,
        "Labels": {"com.docker.stack.namespace": stack, **more.pop("labels", {})},
        "Mode": {"Replicated": {}},
        "TaskTemplate": {"ContainerSpec": {"Mounts": list(mounts)}},
    }
    return {"Spec": {**spec, **more}}


def mount(source: str, **options: Any) -> dict[str, Any]:
    return {"Type": "volume", "Source": source, "Target": "/data", "VolumeOptions": options}


def test_volumes_are_those_that_services_use_and_phones_have() -> None:
    nfs = {"DriverConfig": {"Options": {"type": "nfs4"}}}
    found = parse(
        [
            service("shop_web", mount("shop_data"), mount(""), {"Type": "bind", "Source": "/srv"}),
            service("shop_db", mount("shop_data"), labels={"cloudlet.backup.data": "dump"}),
            service("shop_files", mount("shop_nfs", **nfs)),
            service("watch_agent", mount("watch_log"), Mode={"Global": {}}),
            {"Spec": {**service("x", mount("x"))["Spec"], "Labels": {}}},
        ]
    )
    assert found == {
        "shop_data": MountedVolume(
            name="shop_data", stack="shop", services=("shop_db", "shop_web"), command="dump"
        ),
        "watch_log": MountedVolume(
            name="watch_log", stack="watch", services=("watch_agent",), everywhere=True
        ),
    }


OF_PHOTOS = {"com.docker.stack.namespace": "photos"}


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("other", ["album", "viewer"])
@pytest.mark.parametrize("is_defined", [True, False])
def test_a_shared_volume_belongs_to_the_stack_that_defines_or_else_writes_it(
    order, other, is_defined
):
    own = service("photos_web", mount("files", Labels=OF_PHOTOS if is_defined else {}))
    user = service(f"{other}_web", mount("files") | {"ReadOnly": not is_defined})
    assert parse([own, user][::order])["files"].stack == "photos"


def test_an_older_backup_file_gives_a_shared_volume_to_the_stack_that_defines_it():
    group = {"stack": "album", "volumes": {"files": OF_PHOTOS}, "services": {}}
    resource = {"type": "pulumi-python:dynamic/cloudlet:Volumes", "outputs": {"groups": [group]}}
    saved = BackupVolume(name="files", stack="album", phone="a", owner="0:0", mode="755")
    backup = a_backup(volumes=(saved,), state={"deployment": {"resources": [resource]}})
    assert restore_plan.with_defining_stacks(backup).volumes[0].stack == "photos"


KNOWN = {"shop_data": "shop", "shop_page": "shop", "watch_log": "watch"}


@pytest.mark.parametrize(
    ("words", "names"),
    [
        ("", {"shop_data", "shop_page", "watch_log"}),
        ("shop", {"shop_data", "shop_page"}),
        ("shop_page, watch", {"shop_page", "watch_log"}),
        ("none", set[str]()),
    ],
)
def test_volumes_are_chosen_by_their_names_or_their_stacks(words: str, names: set[str]) -> None:
    assert select_volumes(words, KNOWN) == names


def test_a_name_that_is_wrong_is_reported_with_those_that_are_right() -> None:
    with pytest.raises(OperationError) as caught:
        select_volumes("shop shpo", KNOWN)
    assert str(caught.value) == (
        "there is no volume, and no stack with volumes, named shpo; there is shop, shop_data, "
        "shop_page, watch, watch_log"
    )


def volume(name: str = "shop_data", **changes: Any) -> BackupVolume:
    values: dict[str, Any] = {"phone": "phone-3", "owner": "0:0", "mode": "755", "size": 2_000_000}
    return BackupVolume(name=name, stack="shop", **{**values, **changes})


@pytest.mark.parametrize(
    ("changes", "phone"),
    [
        # The swarm comes back on phone-1, which at first runs all that may run there.
        ({}, "phone-1"),
        ({"constraints": ("node.role == worker",)}, "phone-3"),
        ({"constraints": ("node.role == worker",), "phone": "phone-9"}, "phone-2"),
        ({"constraints": ("node.labels.cloudlet.phone == phone-2",)}, "phone-2"),
        ({"constraints": ("node.labels.cloudlet.phone == phone-9",)}, ""),
        ({"constraints": (home_constraint("shop_data"),)}, "phone-3"),
        ({"constraints": (home_constraint("shop_data"),), "phone": "phone-9"}, "phone-1"),
        ({"constraints": ("engine.labels.disk == ssd",)}, "phone-1"),
        ({"everywhere": True}, "phone-3"),
        ({"everywhere": True, "phone": "phone-9"}, ""),
    ],
)
def test_a_volume_comes_back_where_its_service_will_run(
    changes: dict[str, Any], phone: str, tmp_path: Path
) -> None:
    assert target_phone(lab(tmp_path, PHONES), volume(**changes), "phone-1", set(PHONES)) == phone


def planned(tmp_path, *copies, wanted="", homes=None, blank=(), **more):
    """The plan for a backup with three volumes of phone-3, which was made at the time 5000."""
    volumes = (volume(), volume("shop_page"), volume("log", everywhere=True))
    group = {"stack": "shop", "volumes": dict.fromkeys(homes or (), {}), "services": {}}  # noqa: RUF024
    state = {
        "deployment": {
            "resources": [
                {"type": "pulumi-python:dynamic/cloudlet:Volumes", "outputs": {"groups": [group]}}
            ]
        }
    }
    saved = [Copy(volume=it.name, phone=it.phone, kind=Kind.BACKUP, written=5000) for it in volumes]
    found = replace(
        inventory.with_blank_phones(scan(*copies, phones=PHONES, **more), blank),
        archived=[*saved, *(it for it in copies if not it.is_on_phone)],
        stored=StoredHomes(homes=homes or {}, generations=dict.fromkeys(homes or (), 100)),
    )
    return plan(lab(tmp_path, PHONES), a_backup(volumes=volumes, state=state), wanted, found)


def test_a_volume_that_a_phone_still_has_is_newer_and_stays(tmp_path):
    held = Copy(volume="shop_data", phone="phone-2")
    assert planned(tmp_path, held, silent=["phone-3"]).lines() == [
        "- shop_page on phone-1 (2.0 MB)",
        "- shop_data stays as it is on phone-2",
        "- log is not restored, because no phone that may have it answers",
    ]
    assert planned(tmp_path, held, wanted="none") == RestorePlan()


@pytest.mark.parametrize(
    ("kind", "generation", "written", "line"),
    [
        (Kind.LIVE, 100, 6000, "shop_data stays as it is on phone-2"),
        (Kind.SNAPSHOT, 100, 6000, "shop_data is not restored, because the snapshot on phone-2"),
        (Kind.SNAPSHOT, 100, 4000, "shop_data on phone-1"),
        (Kind.PLAIN, 50, 4000, "shop_data on phone-1"),
    ],
)
def test_a_backup_comes_back_only_if_it_is_the_newest_copy(
    tmp_path, kind, generation, written, line
):
    stack = "" if kind is Kind.PLAIN else "shop"
    held = Copy(
        volume="shop_data",
        phone="phone-2",
        kind=kind,
        stack=stack,
        generation=generation,
        written=written,
    )
    records = {"phone-2": "200 phone-2 - -"} if kind is Kind.LIVE else {}
    found = planned(tmp_path, held, homes={"shop_data": ["phone-3"]}, records=records, stack="shop")
    assert any(line in each for each in found.lines()), found.lines()


def test_the_restored_swarm_starts_no_service_where_its_volume_is_not_restored(tmp_path):
    found = planned(tmp_path, wanted="shop_page", homes={"shop_data": ["phone-3"]})
    assert found.sealed == (("shop_data", "shop", "phone-3"),)


@pytest.mark.parametrize(
    ("home", "facts", "is_sealed"),
    [
        ("phone-3", {"silent": ["phone-3"]}, False),
        ("phone-3", {"replaced": ["phone-3"]}, False),
        ("phone-3", {"blank": ["phone-3"]}, False),
        ("phone-1", {"blank": ["phone-1"]}, True),
    ],
)
def test_only_members_of_the_restored_swarm_are_sealed(tmp_path, home, facts, is_sealed):
    assert (
        bool(planned(tmp_path, wanted="none", homes={"shop_data": [home]}, **facts).sealed)
        == is_sealed
    )


def test_a_volume_that_has_or_gets_its_data_is_not_sealed(tmp_path):
    homes = {"shop_data": ["phone-3"], "shop_page": ["phone-1"]}
    held = Copy(volume="shop_data", phone="phone-3", generation=100)
    found = planned(tmp_path, held, wanted="shop_page", homes=homes)
    assert (found.lines(), found.sealed) == (["- shop_page on phone-1 (2.0 MB)"], ())


def test_the_volume_of_a_global_service_is_not_overwritten(tmp_path):
    found = planned(tmp_path, Copy(volume="log", phone="phone-3"), wanted="log")
    assert found.lines() == ["- log stays as it is on phone-3"]


def test_a_backup_file_gives_way_to_a_newer_scheduled_backup(tmp_path):
    newer = Copy(volume="shop_data", phone="phone-2", kind=Kind.SCHEDULED, written=9000)
    found = planned(
        tmp_path, newer, wanted="shop_data", homes={"shop_data": ["phone-3"]}, replaced=["phone-3"]
    )
    assert not found.places
    assert "is newer" in found.left[0]


def beside_scheduled(tmp_path, written, wanted="shop_data"):
    scheduled = Copy(volume="shop_data", phone="phone-2", kind=Kind.SCHEDULED, written=written)
    homes = {"shop_data": ["phone-3"]}
    return planned(tmp_path, scheduled, wanted=wanted, homes=homes, replaced=["phone-3"])


@pytest.mark.parametrize(("written", "date"), [(3600, "01:00:00Z"), (9000, "02:30:00Z")])
def test_a_choice_between_file_and_scheduled_backup_shows_both_dates(tmp_path, written, date):
    (line,) = beside_scheduled(tmp_path, written).left
    assert date in line
    assert line.count("1970-01-01T") == 2


@pytest.mark.parametrize(("wanted", "rest"), [("shop_data", "none"), ("shop_data log", "log")])
def test_a_date_in_the_future_leaves_the_choice_to_the_owner(tmp_path, wanted, rest):
    tomorrow = int(time.time()) + 86400
    with pytest.raises(OperationError, match=f"(?s)in the future.*again with VOLUMES={rest},"):
        beside_scheduled(tmp_path, tomorrow, wanted)
    assert "shop_data" not in "".join(beside_scheduled(tmp_path, tomorrow, rest).lines())


OUTDATED = Copy(volume="shop_data", phone="phone-2", generation=50, written=4000)
ON_PHONE_3 = {"wanted": "shop_data", "homes": {"shop_data": ["phone-3"]}}


@pytest.mark.parametrize(
    ("copies", "silent", "reason"),
    [
        ([OUTDATED], ["phone-3"], "no phone that may have it answers"),
        ([replace(OUTDATED, written=6000)], [], "up` prints the next steps"),
        ([OUTDATED, replace(OUTDATED, phone="phone-3", generation=100)], [], "it is on phone-3"),
    ],
)
def test_a_former_phones_copy_is_not_reported_as_the_volume(tmp_path, copies, silent, reason):
    found = planned(tmp_path, *copies, silent=silent, **ON_PHONE_3)
    assert not found.places
    assert reason in found.left[0]


def test_a_backup_file_does_not_stand_in_for_a_silent_standby(tmp_path):
    old = replace(OUTDATED, phone="phone-1", kind=Kind.SNAPSHOT, stack="shop", generation=100)
    records = {"phone-1": "200 phone-3 phone-2 -"}
    found = planned(tmp_path, old, records=records, stack="shop", silent=["phone-2"], **ON_PHONE_3)
    assert found.lines() == [
        "- shop_data is not restored, because no phone that may have it answers"
    ]


def test_the_scan_gains_only_the_backups_outside_the_lost_lab(tmp_path, monkeypatch):
    away = Copy(volume="shop_data", phone="phone-3", kind=Kind.SCHEDULED, written=9000)
    monkeypatch.setattr(restore_plan, "backup_args", lambda *_: {"phone-1": None})
    monkeypatch.setattr(restore_plan.scheduled_backups, "install", lambda *_: None)
    monkeypatch.setattr(
        inventory, "newest_scheduled", lambda *_, only_away, **__: away if only_away else OUTDATED
    )
    own = lab(tmp_path, PHONES)
    before = replace(scan(phones=PHONES), stored=StoredHomes(homes=ON_PHONE_3["homes"]))
    found = restore_plan.with_external_backups(own, before, own.host("phone-1"), KNOWN, pytest.fail)
    assert found.archived == [away]


def test_a_file_without_volumes_restores_the_lab_whichever_volumes_are_chosen(tmp_path):
    assert plan(lab(tmp_path, PHONES), a_backup(), "shop", scan(phones=PHONES)) == RestorePlan()


def test_a_backup_file_does_not_stand_in_for_a_silent_phone(tmp_path):
    assert not planned(
        tmp_path, wanted="shop_data", homes={"shop_data": ["phone-3"]}, silent=["phone-3"]
    ).places


@pytest.mark.parametrize(
    ("volumes", "before", "after"),
    [
        ((volume(),), {"shop_data": ["phone-2"]}, {"shop_data": ["phone-3"]}),
        ((volume(),), {"shop_data": [*PHONES]}, {"shop_data": [*PHONES]}),
        ((volume(),), {}, {}),
        ((), {"shop_data": ["phone-2"]}, {"shop_data": ["phone-2"]}),
    ],
)
def test_the_scan_tells_blank_replaced_and_silent_phones_apart(
    tmp_path, monkeypatch, volumes, before, after
):
    def scan_hosts(hosts, stored, needs_docker):
        assert ([*hosts], needs_docker) == (["phone-1"], False)
        return replace(scan(phones=hosts), stored=stored)

    monkeypatch.setattr(inventory, "scan_hosts", scan_hosts)
    monkeypatch.setattr(restore_plan.conflicts, "complete", lambda _lab, found, *_: found)
    own = lab(tmp_path, PHONES)
    own = replace(own, hosts={name: it.with_host_key("old") for name, it in own.hosts.items()})
    resource = {"type": "pulumi-python:dynamic/cloudlet:Volumes", "outputs": {"homes": before}}
    backup = a_backup(volumes=volumes, state={"deployment": {"resources": [resource]}})
    found = restore_plan.scan_phones(own, backup, {"phone-1": "old", "phone-2": "new"}, ["phone-2"])
    assert (found.replaced, found.silent, found.stored.homes) == (["phone-2"], ["phone-3"], after)


def test_sizes_are_human_readable() -> None:
    assert [format_size(count) for count in (0, 999, 45_678_901, 2_340_000_000)] == [
        "0 bytes",
        "999 bytes",
        "45.7 MB",
        "2.3 GB",
    ]
