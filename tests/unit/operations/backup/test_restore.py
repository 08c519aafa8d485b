"""A restore says what it will do before it does it, and does nothing where a lab lives."""

from __future__ import annotations

from contextlib import nullcontext, suppress
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from cloudlet.operations import prompts
from cloudlet.operations.backup import backup_passwords, inspection, lost_lab, restore
from cloudlet.operations.backup.archive import Backup
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.compose.identifiers import NAMESPACE_LABEL, NOWHERE, OWNER_STOPPED_LABEL
from components.dynamic.props import DRIFT
from components.remote.ssh import (
    AuthenticationError,
    Host,
    OtherLabError,
    PhoneError,
    UnreachableError,
    load_key,
)
from components.services import jobs
from components.services.specs.docker_spec import constraints_of
from components.stacks.rollouts.rollout_changes import Running, Send, decide, labelled
from components.state.raw import dynamic
from components.state.saved_state import UnreadableStateError
from components.storage.folders.kept_files import Receipt
from components.storage.folders.receipts import Receipts
from tests.support.fake_manager import Manager
from tests.support.home_lab import read, spec_of
from tests.support.operations_samples import a_backup, host_key, lab, state_of

PHONES = {"phone-1": "manager", "phone-2": "worker"}
NEW = "ssh-ed25519 AAAA-new"


class World:
    """A controller and phones; what a restore changes is in ``state``, ``put`` and ``removed``.

    ``shown`` are the host keys that the phones show or why they do not answer, ``swarms`` what each
    manages.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:
        self.backup = a_backup()
        self.lab = lab(folder, PHONES)
        self.shown: dict[str, str | PhoneError] = {name: host_key(name) for name in PHONES}
        self.swarms: dict[str, str] = {}
        self.resources: list[Any] = []
        self.state: dict[str, Any] = {}
        self.put: list[Host] = []
        self.let_in: dict[str, str] = {}
        self.removed: list[str] = []
        self.pinned: dict[str, str] = {}
        self.refreshed = 0
        self.file = folder / "backup"
        monkeypatch.setattr(restore.archive, "read", lambda *_: self.backup)
        monkeypatch.setattr(restore, "open_lab", lambda _: self.lab)
        monkeypatch.setattr(inspection, "_presented_host_key", self._shown)
        monkeypatch.setattr(inspection, "_swarm_of", lambda host: self.swarms.get(host.name, ""))
        self.docker = Mock(get=Mock(return_value={"Swarm": {"LocalNodeState": "inactive"}}))
        monkeypatch.setattr(lost_lab, "engine", lambda _: nullcontext(self.docker))
        monkeypatch.setattr(lost_lab, "_prepare", Mock())
        monkeypatch.setattr(lost_lab, "first_contact", self._first_contact)
        self.closed: dict[str, bool] = {}
        monkeypatch.setattr(lost_lab, "apply_passwords", self._apply_passwords)
        monkeypatch.setattr(lost_lab, "_restore_swarm", lambda _, host, *__: self.put.append(host))
        monkeypatch.setattr(
            lost_lab, "_remove_replaced", lambda _, names, __: self.removed.extend(sorted(names))
        )
        monkeypatch.setattr(PulumiStack, "read_state", self._export)
        monkeypatch.setattr(PulumiStack, "refresh", self._refresh)
        monkeypatch.setattr(PulumiStack, "replace_state", lambda _, state: self.state.update(state))
        monkeypatch.setattr(
            PulumiStack, "set", lambda _, key, value: self.pinned.update({key: value})
        )
        monkeypatch.setenv(prompts.PASSPHRASE, "correct horse")

    def _shown(self, host: Host) -> str:
        answer = self.shown[host.name]
        if isinstance(answer, PhoneError):
            raise answer
        return answer

    def _first_contact(self, host: Host, password: str) -> dict[str, Any]:
        self.let_in[host.name] = host.host_key
        return {}

    def _apply_passwords(self, host: Host, *, cable_only: bool) -> None:
        self.closed[host.name] = cable_only

    def _refresh(self) -> None:
        self.refreshed += 1

    def _export(self) -> dict[str, Any]:
        return {"deployment": {"resources": self.resources}}

    def restore(self, *, yes: bool = True) -> list[str]:
        told: list[str] = []
        opened = restore.open_backup(self.file)
        restore.restore_folder(self.lab.stack, opened, told.append, yes=yes)
        restore.restore(self.lab.stack, opened, told.append, yes=yes)
        return told


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> World:
    return World(monkeypatch, tmp_path)


def names(state: dict[str, Any]) -> set[str]:
    return {each["urn"].rsplit("::", 1)[-1] for each in state["deployment"]["resources"]}


def test_file_state_and_swarm_come_back_where_all_is_lost(
    world: World, capsys: pytest.CaptureFixture[str]
) -> None:
    told = world.restore()
    assert world.lab.stack.file.read_text() == world.backup.configuration
    assert "swarm-init" in names(world.state)
    assert [host.name for host in world.put] == ["phone-1"]
    assert told[0] == "restored Pulumi.lab.yaml of 2026-11-23 09:30 UTC"
    assert "`make up STACK=lab`" in told[-1]
    assert capsys.readouterr().out.splitlines()[:3] == [
        "This restores the lab lab as it was on 2026-11-23 09:30 UTC:",
        "- the swarm, on phone-1",
        "- Pulumi's state, which is empty now",
    ]


def test_an_old_backup_brings_no_ssh_key_back_into_the_state(world: World) -> None:
    world.backup.state["deployment"]["resources"].append(
        {
            "type": "command:remote:Command",
            "urn": "urn::phone-9-engine",
            "parent": "urn::cloudlet:index:Phone::phone-9",
            "inputs": {"create": "sh -s --", "connection": {"ciphertext": "the-key"}},
        }
    )
    world.restore()
    assert "phone-9-engine" in names(world.state)
    assert "the-key" not in str(world.state)


@pytest.fixture
def with_backups(world: World, monkeypatch: pytest.MonkeyPatch) -> World:
    """The present state has a newer backupPassword than the backup's file."""
    settings = "config:\n  cloudlet:backupPassword: {secure: older}\n"
    world.backup = a_backup(configuration=settings)
    copies = "pulumi-python:dynamic/cloudlet:Copies"
    world.resources = [{"type": copies, "urn": "urn::copies", "outputs": {"password": "newer"}}]
    monkeypatch.setattr(PulumiStack, "decrypted_resources", lambda _: world.resources)
    return world


def test_the_file_gets_the_backup_password_of_the_state_that_is_replaced(
    with_backups: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    kept: list[tuple[list[str], bool]] = []

    def keep(_: PulumiStack, passwords: list[str]) -> list[str]:
        kept.append((passwords, bool(with_backups.state)))
        return []

    monkeypatch.setattr(backup_passwords, "keep", keep)
    with pytest.raises(OperationError):
        with_backups.restore(yes=False)
    assert not kept
    with_backups.restore()
    assert kept == [(["newer"], False)]


@pytest.mark.parametrize("cause", ["failed to decrypt: incorrect passphrase", "timeout"])
def test_a_backup_from_before_a_change_of_the_passphrase_replaces_the_state(
    with_backups: World, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture, cause: str
) -> None:
    unreadable = Mock(side_effect=UnreadableStateError("lab", cause))
    monkeypatch.setattr(PulumiStack, "decrypted_resources", unreadable)
    with suppress(UnreadableStateError):
        with_backups.restore()
    is_restored = bool(with_backups.state)
    assert is_restored == ("passphrase" in cause)
    assert is_restored == ("SET=previousSecrets.backupPassword" in capsys.readouterr().err)


def test_phones_that_are_the_same_are_looked_at_anew_by_up_too(world: World) -> None:
    world.restore()
    assert not [name for name in names(world.state) if "phone-" in name]


def test_no_receipt_from_before_a_restore_allows_a_deletion(world, monkeypatch, tmp_path):
    monkeypatch.setattr(lost_lab, "ROOT", tmp_path)
    restored, other = Receipts(tmp_path, world.lab.stack.name), Receipts(tmp_path, "other")
    for receipts in (restored, other):
        receipts.write(Mock(volume="site", place="site"), Receipt(had={"key": ["1"]}))
    world.restore()
    assert restored.of_own("site").had == {}
    assert other.of_own("site").had == {"key": ["1"]}


def test_a_manager_that_is_off_is_known_as_what_the_swarm_made_of_it(world: World) -> None:
    world.shown["phone-2"] = UnreachableError("phone-2 does not answer")
    world.restore()
    (member,) = [
        each
        for each in world.state["deployment"]["resources"]
        if each["urn"].endswith("::swarm-phone-2")
    ]
    assert member["outputs"]["role"] == "worker"


def test_a_file_that_is_there_stays_as_it_is(world: World) -> None:
    world.lab.stack.file.write_text("config: {}\n")
    told = world.restore()
    assert world.lab.stack.file.read_text() == "config: {}\n"
    assert told[0] == (
        "Pulumi.lab.yaml stays as it is, with your changes since 2026-11-23 09:30 UTC"
    )


def test_replaced_phones_are_reported_and_made_anew_by_up(
    world: World, capsys: pytest.CaptureFixture[str]
) -> None:
    world.shown = {"phone-1": NEW, "phone-2": "ssh-ed25519 AAAA-other"}
    world.restore()
    urns = [each["urn"] for each in world.state["deployment"]["resources"]]
    assert not [urn for urn in urns if "phone-" in urn]
    assert world.put[0].host_key == NEW
    assert world.let_in == {"phone-1": NEW, "phone-2": "ssh-ed25519 AAAA-other"}
    assert world.closed == {"phone-1": True, "phone-2": True}
    assert world.removed == ["phone-2"]
    assert (
        f"- phone-1 shows a different host key than at the backup ({NEW})"
        in capsys.readouterr().out
    )


def test_a_restore_that_was_cut_off_is_done_again_in_full(world: World) -> None:
    world.shown["phone-1"] = NEW
    world.restore()
    first = world.state
    # By now the state and the lab's file know the new key; the backup still has the old one.
    hosts = {name: host.with_host_key(NEW) for name, host in world.lab.hosts.items()}
    world.lab = replace(world.lab, hosts={**hosts, "phone-2": world.lab.hosts["phone-2"]})
    world.resources = first["deployment"]["resources"]
    world.state = {}
    world.restore()
    assert world.state == first
    assert [host.host_key for host in world.put] == [NEW, NEW]


def test_a_swarm_that_lives_stays_as_it_is_and_only_the_state_comes_back(
    world: World, capsys: pytest.CaptureFixture[str]
) -> None:
    world.swarms = {"phone-1": "ours"}
    world.restore()
    assert "swarm-init" in names(world.state)
    assert world.put == []
    assert world.refreshed == 1
    assert "- its swarm still runs and stays as it is" in capsys.readouterr().out


def test_a_phone_that_is_off_is_reported_and_keeps_nobody_waiting(
    world: World, capsys: pytest.CaptureFixture[str]
) -> None:
    world.shown["phone-2"] = UnreachableError("phone-2 does not answer")
    world.restore()
    assert "- phone-2 does not answer" in capsys.readouterr().out


def _other_lab(world: World) -> None:
    world.backup = a_backup(stack="kitchen")


def _lives(world: World) -> None:
    world.swarms, world.resources = {"phone-1": "ours"}, [{"type": "one"}]


def _lives_on_other_phones(world: World) -> None:
    world.shown = {"phone-1": NEW, "phone-2": "ssh-ed25519 AAAA-other"}
    _lives(world)


def test_a_manager_that_is_cut_off_from_a_living_swarm_is_no_reason_to_recover(world):
    world.swarms = {"phone-1": world.backup.swarm_id, "phone-2": inspection.LEADERLESS}
    world.resources = [{"type": "one"}]
    with pytest.raises(OperationError, match="the lab still runs"):
        world.restore()


def test_a_lab_that_runs_with_a_newer_swarm_is_not_restored_over(world):
    world.swarms = {"phone-1": "newer"}
    world.resources = [{"type": "pulumi-python:dynamic/cloudlet:SwarmInit", "id": "newer"}]
    with pytest.raises(OperationError, match="the lab still runs"):
        world.restore()


def _leaderless(world: World) -> None:
    world.swarms = {"phone-1": inspection.LEADERLESS}


def _target_is_off(world: World) -> None:
    world.shown["phone-1"] = UnreachableError("phone-1 does not answer")


def _target_is_gone(world: World) -> None:
    world.backup = a_backup(phone="phone-7")


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (_other_lab, "is a backup of the lab kitchen, not of lab"),
        (
            _lives,
            "the lab still runs, so nothing was restored",
        ),
        (_lives_on_other_phones, "the lab still runs, so nothing was restored"),
        (_leaderless, "run `make recover PHONE=phone-1 STACK=lab`"),
        (_target_is_off, "the swarm must be restored on phone-1, but phone-1 does not answer"),
        (_target_is_gone, "Pulumi.lab.yaml has no phone 'phone-7'; it has phone-1, phone-2"),
    ],
)
def test_a_backup_that_does_not_apply_changes_nothing(
    make: Any, message: str, world: World
) -> None:
    make(world)
    with pytest.raises(OperationError) as caught:
        world.restore()
    assert message in str(caught.value)
    assert (world.state, world.put, world.pinned) == ({}, [], {})


@pytest.mark.parametrize("content", [None, "no key"], ids=["missing", "damaged"])
def test_a_computer_without_a_usable_ssh_key_does_not_take_the_lab_for_lost(
    world, monkeypatch, tmp_path, content
):
    key = tmp_path / "new-key"
    if content:
        key.write_text(content)
    monkeypatch.setattr(inspection, "_presented_host_key", lambda _: load_key(str(key)))
    with pytest.raises(OperationError, match=r"cannot tell whether the lab runs.*new-key"):
        world.restore()
    assert (world.state, world.put, world.pinned) == ({}, [], {})


def refuse_key(world, monkeypatch, *phones):
    def swarm_of(host):
        if host.name in phones:
            raise AuthenticationError(f"{host.name} does not accept the key")
        return world.swarms.get(host.name, "")

    monkeypatch.setattr(inspection, "_swarm_of", swarm_of)


@pytest.mark.parametrize("recorded_in", ["backup", "state"])
def test_a_lab_whose_manager_refuses_a_new_ssh_key_is_not_taken_for_lost(
    world, monkeypatch, recorded_in
):
    if recorded_in == "state":
        world.shown["phone-1"] = NEW
        contact = next(it for it in state_of("phone-1") if it["urn"].endswith("-contact"))
        world.resources = [contact | {"outputs": {"host_key": NEW}}]
    refuse_key(world, monkeypatch, *PHONES)
    with pytest.raises(OperationError, match=r"whether the lab runs.*make adopt PHONE=phone-1"):
        world.restore()
    assert (world.state, world.put, world.let_in) == ({}, [], {})


def test_a_surviving_worker_that_refuses_the_key_is_not_taken_for_blank(world, monkeypatch):
    world.shown["phone-1"] = NEW
    refuse_key(world, monkeypatch, *PHONES)
    with pytest.raises(OperationError, match="make adopt PHONE=phone-2"):
        world.restore()


def test_blank_phones_are_restored_although_they_refuse_the_key(world, monkeypatch):
    world.shown = {"phone-1": NEW, "phone-2": "ssh-ed25519 AAAA-other"}
    refuse_key(world, monkeypatch, *PHONES)
    world.restore()
    assert [host.host_key for host in world.put] == [NEW]


def test_one_manager_that_accepts_the_key_shows_that_the_lab_runs(world, monkeypatch):
    world.swarms = {"phone-2": "ours"}
    refuse_key(world, monkeypatch, "phone-1")
    world.restore()
    assert (world.put, world.refreshed) == ([], 1)


def test_a_phone_of_another_lab_is_refused_before_the_state_is_replaced(world, monkeypatch):
    def refuse(_host):
        raise OtherLabError("phone-1 belongs to the lab new", "new")

    world.shown["phone-1"] = NEW
    monkeypatch.setattr(inspection, "_swarm_of", refuse)
    with pytest.raises(OtherLabError):
        world.restore()
    assert (world.state, world.put, world.pinned) == ({}, [], {})


def test_a_renamed_lab_gets_volumes_of_its_old_backup_and_keeps_its_state(world, monkeypatch):
    world.backup, wanted = a_backup(stack="old", phone="phone-7"), []
    world.lab.stack.file.write_text("config: {}\n")
    monkeypatch.setattr(restore, "_into_running", lambda *given, **_: wanted.append(given[2]))
    for step in (restore.restore_folder, restore.restore):
        step(world.lab.stack, restore.open_backup(world.file), print, yes=True, wanted="app")
    assert (wanted, world.state, world.put) == (["app"], {}, [])


def test_without_a_yes_nothing_is_done(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: False, raising=False)
    with pytest.raises(OperationError, match="YES=1"):
        world.restore(yes=False)
    assert (world.state, world.put) == ({}, [])


def test_what_is_replaced_is_counted() -> None:
    found = inspection.LabBeforeRestore(
        shown={}, new_keys={}, unreachable={}, alive=False, known=72
    )
    backup: Backup = a_backup()
    assert "replacing the present one (72 resources)" in lost_lab.question(backup, found)


def test_a_swarm_whose_docker_did_not_answer_at_first_keeps_its_state(world: World) -> None:
    world.resources = [{"urn": "present", "type": "any"}]
    world.docker.get.return_value = {"Swarm": {"LocalNodeState": "active"}}
    with pytest.raises(OperationError, match="phone-1 is still in a swarm"):
        world.restore()
    assert (world.state, world.put) == ({}, [])


KINDS = [
    *(f"deploy: {{mode: {it}}}" for it in ("replicated", "replicated-job", "global", "global-job")),
    "x-cloudlet-schedule: '@daily'",
]


def with_stopped_stack(world, monkeypatch, spec):
    """The backup has `app` and `app_2` running, and the file has `app` stopped. Returns the
    restored swarm's services."""
    other = deepcopy(spec) | {"Name": "app_2_web"}
    other["Labels"][NAMESPACE_LABEL] = "app_2"
    services = {
        it["Name"]: {"ID": it["Name"], "Version": {"Index": 1}, "Spec": it} for it in (spec, other)
    }
    answers = {f"services__{name}": service for name, service in services.items()}
    info = {"Swarm": {"LocalNodeState": "inactive"}}
    world.docker = Manager(info=info, services=[*services.values()], tasks=[], **answers)
    stacks = {"app": Mock(stopped=True), "app_2": Mock(stopped=False)}
    world.lab = replace(world.lab, configured=replace(world.lab.configured, stacks=stacks))
    monkeypatch.setattr(lost_lab.backup_passwords, "keep_deployed", lambda _: None)
    for name, service in services.items():
        stack = service["Spec"]["Labels"][NAMESPACE_LABEL]
        props = {"service": name, "spec": deepcopy(service["Spec"]), "spec_digest": "1"}
        world.backup.state["deployment"]["resources"] += [
            {"urn": name, "type": dynamic("Rollout"), "inputs": props, "outputs": {**props}},
            {
                "urn": stack,
                "type": dynamic("Compatibility"),
                "inputs": {"stack": stack, "services": {"web": {}}},
            },
        ]
    return services


@pytest.mark.parametrize("web", KINDS)
def test_a_stack_that_was_stopped_after_the_backup_is_stopped(world, monkeypatch, tmp_path, web):
    with_stopped_stack(world, monkeypatch, spec_of(read(tmp_path, web)))
    told = world.restore()
    ((path, sent, _),) = world.docker.sent
    assert path == "/services/app_web/update"
    assert sent["Mode"] == {"Replicated": {"Replicas": 0}} or NOWHERE in constraints_of(sent)
    assert (OWNER_STOPPED_LABEL in sent["Labels"], jobs.schedule_of(sent)) == (True, None)
    assert "stopped app, as Pulumi.lab.yaml says" in told


@pytest.mark.parametrize("web", KINDS)
def test_start_right_after_the_restore_starts_it(world, monkeypatch, tmp_path, web):
    services = with_stopped_stack(world, monkeypatch, spec_of(read(tmp_path, web)))
    world.restore()
    saved = {it["urn"]: it for it in world.state["deployment"]["resources"]}
    old, new = saved["app_web"]["outputs"], saved["app_web"]["inputs"]
    running = Running(service=services["app_web"] | {"Spec": world.docker.sent[0][1]})
    assert decide(old, new, running) == Send(spec=labelled(new), restarts=False, rolls_back=False)
    assert DRIFT not in saved["app_2_web"]["outputs"]
