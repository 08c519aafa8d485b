"""Each volume has copies on two other phones, or where the lab's file says."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest
from pydantic import SecretStr

from components.compose import Mount, Placement, Service, StackSpec
from components.config import BackupConfig
from components.placement.constraints import Node
from components.storage.backups.backup_destinations import (
    age,
    are_external,
    commands,
    copies,
    declared,
    expected,
    format_duration,
    places,
    ssh_place,
)
from tests.support.operations_samples import phone

PHONES = [phone(f"phone-{number}") for number in (1, 2, 3)]


def backup(*, phones: tuple[str, ...] = (), addresses: tuple[str, ...] = ()) -> BackupConfig:
    return BackupConfig(
        every=3600, keep=3, phones=phones, addresses=addresses, password=SecretStr("secret")
    )


def test_named_phones_come_first_and_the_others_can_be_read() -> None:
    assert places(backup(phones=("phone-3",)), PHONES, "phone-1") == [
        "phone-3 sftp://cloudlet-copies@192.168.8.13:22/volumes",
        "phone-2 sftp://cloudlet-copies@192.168.8.12:22/volumes",
        "phone-1 sftp://cloudlet-copies@192.168.8.11:22/volumes",
    ]


def test_each_phone_prefers_those_after_it_so_that_copies_are_spread() -> None:
    first = {own: places(backup(), PHONES, own)[0].split()[0] for own in ("phone-1", "phone-3")}
    assert first == {"phone-1": "phone-2", "phone-3": "phone-1"}


def test_addresses_all_get_a_copy_and_are_named_by_their_server() -> None:
    away = backup(addresses=("s3:https://s3.example.org/coffee", "sftp://me@nas/copies"))
    assert places(away, PHONES, "phone-1") == [
        "s3.example.org s3:https://s3.example.org/coffee",
        "nas sftp://me@nas/copies",
    ]
    assert copies(away, len(PHONES), "phone-1") == 2
    assert are_external(places(away, PHONES, "phone-1"))
    assert not are_external(places(backup(), PHONES, "phone-1"))


@pytest.mark.parametrize(("phones", "count"), [(2, 1), (3, 2), (30, 2)])
def test_the_phone_with_the_volume_keeps_no_copy_of_it(phones: int, count: int) -> None:
    assert copies(backup(), phones, "phone-1") == count


def test_ssh_of_a_phone_is_where_other_phones_find_it() -> None:
    assert ssh_place(PHONES[0]) == "192.168.8.11"


def test_a_service_names_the_command_for_each_of_its_volumes() -> None:
    database = Service(
        name="db",
        image="postgres",
        labels={"cloudlet.backup.data": "pg_basebackup \n --pgdata=-", "cloudlet.backup.x": "no"},
        mounts=(Mount(type="volume", source="shop_data", target="/data"),),
    )
    stacks = {"shop": StackSpec(name="shop", services={"db": database})}
    assert commands(stacks) == ["shop_data\tshop_db\tpg_basebackup --pgdata=-"]


def test_ages_are_in_their_largest_unit() -> None:
    now = datetime(2026, 12, 3, 11, 0, tzinfo=UTC)
    assert age("2026-12-03T08:00:00.123456789Z", now) == "3 h"
    assert [format_duration(seconds) for seconds in (-5, 59, 60, 7200, 90_000, 180_000)] == [
        "0 s",
        "59 s",
        "1 min",
        "2 h",
        "25 h",
        "2 days",
    ]


def test_the_volumes_of_jobs_and_stopped_services_are_declared_unless_they_are_remote() -> None:
    def service(volume: str, options: dict[str, str], **keys) -> Service:
        mount = Mount(type="volume", source=volume, target="/d", volume_driver_options=options)
        return Service(name=volume, image="x", mounts=(mount,), **keys)

    services = [
        service("dumps", {}, mode="replicated-job"),
        service("data", {}, replicas=0),
        service("log", {}, mode="global"),
        service("shop_dir-site.release", {}),
        service("photos", {"type": "nfs"}),
    ]
    stack = StackSpec(name="shop", services={it.name: it for it in services})
    assert declared([stack], "phone-1") == [
        "data data shop",
        "dumps dumps shop",
        "log log@phone-1 shop",
    ]


@pytest.mark.parametrize(
    ("protected", "role", "keys"),
    [((), "worker", []), (["app"], "worker", ["app_data"]), (["app"], "manager", [])],
)
def test_each_phone_that_may_become_a_standby_gets_the_key(protected, role, keys):
    service = Service(
        name="db",
        image="db",
        mounts=(Mount(type="volume", source="app_data", target="/data"),),
        pinned_volumes=("app_data",),
        placement=Placement(constraints=("node.role == worker",)),
    )
    node = Node(name="phone-2", role=role, labels={}, availability="active")
    assert expected([StackSpec(name="app", services={"db": service})], node, protected) == keys
