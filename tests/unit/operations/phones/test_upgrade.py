"""An upgrade takes one phone after the other, and stops where one does not come back."""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.phones import upgrade
from cloudlet.operations.services.running import SwarmService, SwarmSnapshot
from cloudlet.operations.volumes.mounted import MountedVolume, PhoneVolume, VolumeInventory
from components.remote.ssh import Host, PhoneError
from tests.support.operations_samples import lab, manager, node

ROLES = {"phone-1": "manager", "phone-2": "manager", "phone-3": "manager", "phone-4": "worker"}


class Phones:
    """Three managers and a worker. ``new`` has the packages that wait; ``log`` what was done."""

    def __init__(self, folder: Path) -> None:
        self.lab = lab(folder, ROLES)
        self.nodes = {name: manager(name) for name in ROLES} | {"phone-4": node("phone-4")}
        self.nodes["phone-1"] = manager("phone-1", leader=True)
        self.new = {name: ["musl"] for name in ROLES}
        self.log: list[str] = []
        self.told: list[str] = []
        self.broken: dict[str, str] = {}
        self.marked: set[str] = set()
        self.unfit: set[str] = set()
        self.short: list[set[str]] = [set()]

    def listed(self, _managers: Sequence[Host]) -> list[SwarmNode]:
        return list(self.nodes.values())

    def waiting(self, host: Host) -> list[str]:
        return self.new[host.name]

    def install(self, host: Host) -> None:
        assert self.nodes[host.name].availability == "drain"
        self.log.append(f"{host.name} upgraded")
        self.marked.add(host.name)
        if host.name in self.broken:
            raise PhoneError(self.broken[host.name])
        self.new[host.name] = []

    def drill(self, _lab: Any, phone: str, _echo: Any, _seconds: float) -> float:
        self.log.append(f"{phone} rebooted")
        return 30.0

    def check(self, _lab: Any, host: Host, _before: Any) -> None:
        if host.name in self.unfit:
            raise OperationError(f"{host.name} is not as it was")

    @contextmanager
    def any_manager(self, *_: Any, ask_last: str = "") -> Generator[None]:
        assert ask_last
        yield

    def update_node(self, _manager: Any, node_id: str, change: Callable[[Any], None]) -> None:
        spec: dict[str, str] = {}
        change(spec)
        name = node_id.removeprefix("id-")
        self.nodes[name] = replace(self.nodes[name], availability=spec["Availability"])
        self.log.append(f"{name} {spec['Availability']}")

    def ask(self, *_: Any) -> tuple[None, SwarmSnapshot]:
        short = self.short.pop(0) if len(self.short) > 1 else self.short[0]
        services = [
            SwarmService(name=name, stack="", image="", running=name not in short, wanted=1)
            for name in ("web", "database")
        ]
        return None, SwarmSnapshot(services=services, tasks=[])

    def upgrade(self, phone: str = "") -> list[str]:
        return upgrade.upgrade(self.lab, phone, self.told.append)


@pytest.fixture
def phones(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Phones:
    made = Phones(tmp_path)
    monkeypatch.setattr(upgrade.packages, "upgradable", made.waiting)
    monkeypatch.setattr(upgrade.packages, "install", made.install)
    monkeypatch.setattr(upgrade.packages, "is_unfinished", lambda host: host.name in made.marked)
    monkeypatch.setattr(upgrade.packages, "finish", lambda host: made.marked.remove(host.name))
    return with_swarm(made, monkeypatch)


def with_swarm(made: Phones, monkeypatch: pytest.MonkeyPatch) -> Phones:
    """Imitates every step of an upgrade but those of the package manager."""
    monkeypatch.setattr(upgrade, "list_nodes", made.listed)
    monkeypatch.setattr(upgrade.reboot, "drill", made.drill)
    monkeypatch.setattr(upgrade, "_check", made.check)
    monkeypatch.setattr(upgrade, "_condition", lambda *_: {})
    monkeypatch.setattr(upgrade, "any_manager", made.any_manager)
    monkeypatch.setattr(upgrade, "update_node", made.update_node)
    monkeypatch.setattr(upgrade, "wait_drained", lambda *_: None)
    monkeypatch.setattr(upgrade, "await_tasks", lambda *_: None)
    monkeypatch.setattr(upgrade, "ask_manager", made.ask)
    monkeypatch.setattr(
        upgrade.mounted, "find", lambda _: VolumeInventory(held=(), used={}, unreachable={})
    )
    return made


def steps(phone: str) -> list[str]:
    return [f"{phone} {done}" for done in ("drain", "upgraded", "rebooted", "active")]


def test_workers_go_first_and_the_leader_last(phones: Phones) -> None:
    assert phones.upgrade() == ["phone-4", "phone-2", "phone-3", "phone-1"]
    assert phones.log == [
        step for name in ("phone-4", "phone-2", "phone-3", "phone-1") for step in steps(name)
    ]


def test_an_upgrade_does_not_wait_for_the_node_of_a_failed_join(phones, clock):
    phones.nodes[""] = replace(node(""), state="unknown", joined=False)
    assert phones.upgrade("phone-4") == ["phone-4"]
    assert not clock.sleeps


def test_a_phone_with_the_newest_packages_is_left_alone(phones: Phones) -> None:
    phones.new = {name: [] for name in ROLES} | {"phone-3": ["musl", "linux"]}
    assert phones.upgrade() == ["phone-3"]
    assert phones.log == steps("phone-3")
    assert "phone-3: 2 packages to upgrade: musl, linux" in phones.told
    assert "phone-4: nothing to upgrade" in phones.told


def test_one_phone_may_be_chosen(phones: Phones) -> None:
    assert phones.upgrade("phone-2") == ["phone-2"]
    assert phones.log == steps("phone-2")


def test_an_upgrade_that_fails_stops_there_and_the_phone_works_on(phones: Phones) -> None:
    phones.broken["phone-2"] = "phone-2: no space left"
    with pytest.raises(OperationError) as caught:
        phones.upgrade()
    assert str(caught.value) == (
        "phone-2: no space left\n"
        "Do not reboot phone-2 before its upgrade has succeeded, because its boot files may be "
        "incomplete.\n"
        "The upgrade stopped at phone-2; the phones after it are as they were. phone-2 still "
        "works, so it is in service again. Look at the phone with `make shell PHONE=phone-2`. When "
        "the phone works again, run `make upgrade` to continue"
    )
    assert phones.log == [*steps("phone-4"), "phone-2 drain", "phone-2 upgraded", "phone-2 active"]


def test_a_phone_whose_upgrade_failed_is_the_first_even_without_newer_packages(
    phones: Phones,
) -> None:
    phones.broken["phone-3"] = "phone-3: no space left"
    with pytest.raises(OperationError):
        phones.upgrade("phone-3")
    phones.broken.clear()
    phones.new["phone-3"] = []
    assert phones.upgrade() == ["phone-3", "phone-4", "phone-2", "phone-1"]
    assert phones.upgrade() == []


def test_a_phone_that_comes_back_broken_stays_drained_and_is_the_first_next_time(
    phones: Phones,
) -> None:
    phones.unfit.add("phone-2")
    with pytest.raises(OperationError, match="phone-2 stays drained, so the other phones run its"):
        phones.upgrade()
    assert phones.log[-1] == "phone-2 rebooted"
    phones.unfit.clear()
    phones.log.clear()
    assert phones.upgrade() == ["phone-2", "phone-3", "phone-1"]
    assert phones.log[:4] == steps("phone-2")
    assert "phone-2: finishing an upgrade that was interrupted" in phones.told


def test_no_phone_goes_while_another_one_is_missing(phones: Phones) -> None:
    phones.nodes["phone-3"] = manager("phone-3", state="down")
    del phones.nodes["phone-4"]
    with pytest.raises(OperationError, match=r"^phone-3 is down, phone-4 is not in the swarm\. "):
        phones.upgrade()
    assert phones.log == []


def test_no_phone_goes_while_a_hot_one_is_drained(phones: Phones) -> None:
    phones.nodes["phone-3"] = replace(manager("phone-3"), availability="drain", drained="hot")
    with pytest.raises(OperationError, match=r"^phone-3 is drained, because its battery is hot\. "):
        phones.upgrade()
    assert phones.log == []


def test_the_next_phone_waits_until_the_services_run_that_ran_before(
    phones: Phones, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(upgrade, "SERVICES_TIMEOUT_SECONDS", 0.0)
    # Before the start, before and after the drain, and when the phone is back.
    phones.short = [{"web"}, {"web"}, {"web", "database"}, {"web", "database"}]
    with pytest.raises(OperationError, match="but database did not get all tasks within"):
        phones.upgrade()
    assert "database cannot run on another phone, and will be back with it" in phones.told
    assert phones.log == steps("phone-4")


def held(name: str, phone: str, *constraints: str, **facts: Any) -> PhoneVolume:
    used = MountedVolume(name=name, stack="", services=(), constraints=constraints, **facts)
    return PhoneVolume(volume=used, phone=phone, containers=(("a", "b"),))


def test_a_service_that_could_lose_sight_of_its_volume_needs_a_yes(
    phones: Phones, monkeypatch: pytest.MonkeyPatch
) -> None:
    volumes = (
        held("free", "phone-2"),
        held("tied", "phone-2", "node.labels.cloudlet.phone == phone-2"),
        held("agents", "phone-2", everywhere=True),
        held("of-spread-data", "phone-2", is_spread=True),
        held("elsewhere", "phone-3"),
    )
    found = VolumeInventory(held=volumes, used={}, unreachable={})
    monkeypatch.setattr(upgrade.mounted, "find", lambda _: found)
    assert upgrade.unpinned_volumes(phones.lab, found, ["phone-2"]) == ["free"]
    with pytest.raises(OperationError, match="YES=1"):
        phones.upgrade("phone-2")
    assert phones.log == []
