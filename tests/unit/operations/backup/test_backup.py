"""A backup has the volumes and the leader's copy of the swarm, and asks only about lost data."""

from __future__ import annotations

import os
from collections.abc import Generator
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from cloudlet.operations import prompts
from cloudlet.operations.backup import age_file, archive, backup
from cloudlet.operations.backup.backup import choose_manager
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.volumes import volume_files
from cloudlet.operations.volumes.mounted import MountedVolume, PhoneVolume, VolumeInventory
from components.remote.ssh import Host, PhoneError
from components.storage.volumes import capture, inventory
from components.storage.volumes.scan_model import Copy, Inventory, Kind
from tests.support.operations_samples import lab, manager, node

THREE = [manager("phone-1"), manager("phone-2"), manager("phone-3", leader=True), node("phone-4")]


def hosts(*names: str) -> dict[str, Host]:
    return {
        name: Host(name=name, host=name, port=22, user="cloudlet", key_file="none")
        for name in names
    }


ALL = hosts("phone-1", "phone-2", "phone-3", "phone-4")


def test_the_leader_is_taken() -> None:
    assert choose_manager(THREE, ALL).phone == "phone-3"


def test_a_different_manager_is_taken_if_the_leader_is_not_in_the_labs_file() -> None:
    assert choose_manager(THREE, hosts("phone-2", "phone-4")).phone == "phone-2"


def test_a_worker_a_dead_manager_and_a_stranger_are_never_taken() -> None:
    nodes = [
        manager("phone-1", reachable=False),
        manager("phone-2", state="down"),
        manager("phone-9"),
        node("phone-4"),
    ]
    with pytest.raises(OperationError, match="no manager of the lab is ready"):
        choose_manager(nodes, ALL)


class Phones:
    """A lab whose managers list ``nodes``; ``taken`` are those whose swarm was copied."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, nodes: list[SwarmNode]) -> None:
        self.taken: list[str] = []
        self.nodes = nodes
        self.services: list[dict[str, Any]] = []
        self.copies: list[Copy] = []
        monkeypatch.setattr(backup.image_records, "record_deployed", lambda *_: None)
        monkeypatch.setattr(inventory, "read", lambda *_, **__: Inventory(copies=self.copies))
        monkeypatch.setattr(backup, "list_nodes", lambda _managers: self.nodes)
        monkeypatch.setattr(backup, "engine", self.engine)
        monkeypatch.setattr(backup, "swarm_state", lambda _: {"Cluster": {"ID": "ours"}})
        monkeypatch.setattr(backup.swarm_folder, "download", self.take)
        self.found = VolumeInventory(held=(), used={}, unreachable={})
        monkeypatch.setattr(backup.mounted, "find", lambda _lab: self.found)
        self.unreadable: dict[str, str] = {}
        monkeypatch.setattr(backup.homes, "unreadable", lambda _lab: self.unreadable)
        monkeypatch.setattr(age_file, "_WORK", 1)
        monkeypatch.setenv(prompts.PASSPHRASE, "correct horse")

    @contextmanager
    def engine(self, _host: Host) -> Generator[Any]:
        yield SimpleNamespace(get=lambda _path: self.services)

    def take(self, host: Host) -> bytes:
        self.taken.append(host.name)
        return b"raft-keys"


def test_a_backup_holds_the_labs_file_its_state_and_the_swarm(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    phones = Phones(monkeypatch, THREE)
    made = lab(tmp_path, dict.fromkeys(("phone-1", "phone-2", "phone-3"), "manager"))
    made.stack.file.write_text("config: {}\n")
    monkeypatch.setattr(type(made.stack), "read_state", lambda _: {"deployment": {}})
    (tmp_path / "__main__.py").write_text("own")
    monkeypatch.setattr(backup, "ROOT", tmp_path)
    file = backup.back_up(made, tmp_path / "backup", lambda _: None, yes=False)
    kept = archive.read(file, lambda: "correct horse")
    assert "__main__.py" in kept.project.files
    assert phones.taken == ["phone-3"]
    assert (kept.phone, kept.node_id, kept.swarm_id) == ("phone-3", "id-phone-3", "ours")
    assert (kept.configuration, kept.swarm) == ("config: {}\n", b"raft-keys")
    with pytest.raises(OperationError, match="exists already"):
        backup.back_up(made, file, lambda _: None, yes=True)
    assert phones.taken == ["phone-3"]


def test_where_the_file_cannot_be_nothing_is_copied(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    phones = Phones(monkeypatch, THREE)
    made = lab(tmp_path, dict.fromkeys(("phone-1", "phone-2", "phone-3"), "manager"))
    (tmp_path / "a-file").touch()
    with pytest.raises(OperationError, match="a-file exists already; choose a different FILE"):
        backup.back_up(made, tmp_path / "a-file" / "backup", lambda _: None, yes=True)
    assert phones.taken == []


def test_the_only_manager_is_copied_without_a_question(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    phones = Phones(monkeypatch, [manager("phone-1")])
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: False, raising=False)
    made = lab(tmp_path, {"phone-1": "manager"})
    made.stack.file.write_text("config: {}\n")
    monkeypatch.setattr(type(made.stack), "read_state", lambda _: {"deployment": {}})
    backup.back_up(made, tmp_path / "backup", lambda _: None, yes=False)
    assert phones.taken == ["phone-1"]
    assert capsys.readouterr().out == ""


def test_without_a_passphrase_nothing_is_copied(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    phones = Phones(monkeypatch, THREE)
    monkeypatch.delenv(prompts.PASSPHRASE)
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: False, raising=False)
    made = lab(tmp_path, dict.fromkeys(("phone-1", "phone-2", "phone-3"), "manager"))
    with pytest.raises(OperationError, match="CLOUDLET_BACKUP_PASSPHRASE"):
        backup.back_up(made, tmp_path / "backup", lambda _: None, yes=False)
    assert phones.taken == []


DATABASE = MountedVolume(name="shop_data", stack="shop", services=("shop_db",))
PAGE = MountedVolume(name="page_data", stack="page", services=("page_web",))


def saving(monkeypatch: pytest.MonkeyPatch, folder: Path, silent: dict[str, str]) -> DeployedLab:
    """A lab whose phone-1 has the page's volume; the database's is on no phone that answers."""
    phones = Phones(monkeypatch, THREE)
    phones.found = VolumeInventory(
        held=(PhoneVolume(volume=PAGE, phone="phone-1"),),
        used={"shop_data": DATABASE, "page_data": PAGE},
        unreachable=silent,
    )
    monkeypatch.setattr(
        volume_files,
        "describe",
        lambda host, held: archive.BackupVolume(
            name=held.volume.name, stack="page", phone=host.name, owner="0:0", mode="755"
        ),
    )
    running = Mock(files=lambda _: iter([b"x" * 2_000_000]), changes=lambda _: iter([b"y"]))
    monkeypatch.setattr(backup.saving, "connect", nullcontext)
    monkeypatch.setattr(capture, "capturing", lambda *_: nullcontext(running))
    made = lab(folder, dict.fromkeys(("phone-1", "phone-2", "phone-3"), "manager"))
    made.stack.file.write_text("config: {}\n")
    monkeypatch.setattr(type(made.stack), "read_state", lambda _: {"deployment": {}})
    return made


def test_backup_prints_which_volumes_it_saved_from_where_and_how_large(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    made = saving(monkeypatch, tmp_path, {})
    told: list[str] = []
    file = backup.back_up(made, tmp_path / "backup", told.append, yes=False)
    assert told[0] == "saved page_data of phone-1: 2.0 MB"
    (volume,) = archive.read(file, lambda: "correct horse").volumes
    assert (volume.name, volume.phone, volume.size) == ("page_data", "phone-1", 2_000_000)
    without = backup.back_up(made, tmp_path / "none", told.append, yes=False, wanted="none")
    assert archive.read(without, lambda: "correct horse").volumes == ()


def test_no_service_is_paused_for_a_backup_whose_swarm_cannot_be_copied(monkeypatch, tmp_path):
    made = saving(monkeypatch, tmp_path, {})
    monkeypatch.setattr(backup.swarm_folder, "download", Mock(side_effect=PhoneError("is full")))
    monkeypatch.setattr(capture, "capturing", capturing := Mock())
    with pytest.raises(PhoneError, match="is full"):
        backup.back_up(made, tmp_path / "backup", print, yes=False)
    capturing.assert_not_called()
    assert not list(tmp_path.glob("backup*"))


def test_a_volume_on_a_phone_that_is_off_is_left_out_only_after_a_yes(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    made = saving(monkeypatch, tmp_path, {"phone-4": "phone-4 does not answer"})
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: False, raising=False)
    with pytest.raises(OperationError, match="YES=1"):
        backup.back_up(made, tmp_path / "backup", lambda _: None, yes=False)
    assert capsys.readouterr().out == (
        "phone-4 does not answer\n"
        "The backup will be without the volume shop_data, which no other phone has.\n"
    )
    # Nobody asked for that volume here.
    backup.back_up(made, tmp_path / "backup", lambda _: None, yes=False, wanted="page")


def test_a_backup_asks_before_it_leaves_out_a_volume_that_no_phone_serves(monkeypatch, tmp_path):
    phones = Phones(monkeypatch, THREE)
    used = MountedVolume(name="s_one", stack="s", services=("s_db",))
    held = (PhoneVolume(volume=used, phone="phone-1"),)
    phones.found = VolumeInventory(held=held, used={"s_one": used}, unreachable={})
    phones.unreadable = {"s_one": "phone-1 is not serving s_one."}
    made = lab(tmp_path, dict.fromkeys(("phone-1", "phone-2", "phone-3"), "manager"))
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: False, raising=False)
    with pytest.raises(OperationError, match="YES=1"):
        backup.back_up(made, tmp_path / "backup", print, yes=False)
    assert backup._chosen(made, "", yes=True) == []


def test_backup_names_all_data_that_it_leaves_out(monkeypatch, tmp_path):
    made = saving(monkeypatch, tmp_path, {})
    phones = Phones(monkeypatch, THREE)
    phones.found = VolumeInventory(
        held=(PhoneVolume(volume=PAGE, phone="phone-1"),), used={"page_data": PAGE}, unreachable={}
    )
    nfs = {"DriverConfig": {"Options": {"type": "nfs"}}}
    mounts = [
        {"Type": "volume", "Source": "page_data"},
        {"Type": "volume", "Source": "page_cache"},
        {"Type": "volume", "Source": "page_films", "VolumeOptions": nfs},
        {"Type": "bind", "Source": "/mnt/usb/photos"},
        {"Type": "bind", "Source": "/etc/localtime"},
        {"Type": "tmpfs"},
    ]
    spec = {"Name": "page_web", "Labels": {"com.docker.stack.namespace": "page"}, "Mode": {}}
    phones.services = [{"Spec": spec | {"TaskTemplate": {"ContainerSpec": {"Mounts": mounts}}}}]
    saved = Copy(volume="page_data", phone="phone-1")
    phones.copies = [
        saved,
        replace(saved, phone="phone-2"),
        replace(saved, phone="phone-3", kind=Kind.SNAPSHOT),
        replace(saved, kind=Kind.SET_ASIDE, name="page_data.moved-1"),
        replace(saved, volume="page_films"),
        replace(saved, volume="gone_data"),
        replace(saved, volume="empty", is_empty=True),
        replace(saved, volume="a" * 64, users=frozenset(["page_web"])),
    ]
    told: list[str] = []
    backup.back_up(made, tmp_path / "backup", told.append, yes=False)
    assert told[2:] == [
        "The backup does not contain:",
        "- a volume without a name, of page_web; if its data matters, mount a named volume there",
        "- the phone's own path /mnt/usb/photos, which page_web mounts",
        "- the set-aside copy page_data.moved-1 on phone-1",
        "- the unused copy of page_data on phone-2",
        "- the volume gone_data on phone-1, which no stack names",
        "- the volume page_cache",
        "- the volume page_films, whose files are on a server",
    ]


def test_the_whole_file_is_on_the_disk_before_it_gets_its_name(monkeypatch, tmp_path):
    made, file, synced = saving(monkeypatch, tmp_path, {}), tmp_path / "backup", []
    monkeypatch.setattr(os, "fsync", lambda it: synced.append((os.fstat(it), file.stat().st_size)))
    backup.back_up(made, file, print, yes=False)
    (content, size_then), (folder, size_at_last) = synced
    assert (content.st_ino, folder.st_ino) == (file.stat().st_ino, tmp_path.stat().st_ino)
    assert (size_then, size_at_last) == (0, content.st_size)


def test_a_backup_has_the_image_record_of_each_volume(monkeypatch, tmp_path):
    made = saving(monkeypatch, tmp_path, {})
    plain = volume_files.describe
    monkeypatch.setattr(volume_files, "describe", lambda *it: replace(plain(*it), images="e30="))
    file = backup.back_up(made, tmp_path / "backup", print, yes=False)
    assert archive.read(file, lambda: "correct horse").volumes[0].images == "e30="
