"""Loads a lab from its file and from Pulumi's state, with the SSH hosts of its phones."""

import json
import sys
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, replace
from typing import Any

from pydantic import SecretStr

from cloudlet.pulumi_run.launch import Launch
from cloudlet.terminal import printing
from components import config
from components.config.encrypted_values import EncryptedValues
from components.config.lab import LabConfig as Configured
from components.placement.groups import VolumeGroup
from components.project.own_program import is_own_program, record_in_code
from components.remote.engine_api import Engine
from components.remote.ssh import Host
from components.remote.swarm_api import any_manager
from components.state import swarms
from components.state.records import Saved
from components.state.saved_state import resources_in
from components.state.storage import DeployedCopies
from components.state.swarms import DeployedSwarm
from components.storage.declaration import DECLARATION, Declaration
lazy from components.remote import host_cache

from . import passphrase, plain_file, program_lab, recorded
from .errors import OperationError
from .plain_file import NAMESPACE
from .pulumi_cli import ROOT, PulumiStack
from .recorded import RecordedState, check_simulator_runs


@dataclass(frozen=True, kw_only=True)
class DeployedLab:
    """A lab's configuration and phones. ``hosts`` has every phone, with its host key if known.

    ``swarm_id`` and ``pages`` (the services' web UI URLs by title) are empty before the first `up`.
    """

    stack: PulumiStack
    configured: Configured
    hosts: Mapping[str, Host]
    swarm_id: str
    pages: Mapping[str, str] = frozendict()
    closed_pages: Mapping[str, Any] = frozendict()
    """The ``service`` and ``port`` of each web UI that only `forward` reaches, by title."""
    declared_groups: Sequence[VolumeGroup] = ()
    """The volumes as the program declares them now, after :func:`as_declared`."""

    @property
    def managers(self) -> list[Host]:
        """The phones with the role manager in the lab's config file; never empty."""
        return [self.hosts[phone.name] for phone in self.configured.managers]

    @property
    def backup_passwords(self) -> list[SecretStr]:
        """The present and the earlier passwords of the scheduled backups, if the file has them."""
        backup = self.configured.backup
        written = (
            [backup.password, *backup.previous_passwords] if backup and backup.password else []
        )
        return [one for one in written if one.get_secret_value() != plain_file.HIDDEN]

    def manager(self) -> AbstractContextManager[Engine]:
        """Connects to a manager of the swarm. Raises PhoneError."""
        # Only a task's own phone has its ports, and the results of its health check.
        host_cache.remember_all(self.hosts)
        # A new role in the lab's file may not have been applied yet.
        hosts = sorted(self.hosts.values(), key=lambda host: host not in self.managers)
        return any_manager(hosts, self.swarm_id)

    def host(self, phone: str) -> Host:
        try:
            return self.hosts[phone]
        except KeyError:
            source = "your deployed program" if is_own_program() else self.stack.file.name
            raise OperationError(
                f"{source} has no phone {phone!r}; it has {', '.join(self.hosts)}"
            ) from None


@dataclass(frozen=True, kw_only=True)
class RecordedLab(DeployedLab):
    """A lab for read-only commands such as `ps`, with the Pulumi state of the last `up`."""

    recorded: RecordedState


def open_lab(stack: PulumiStack) -> DeployedLab:
    """Loads the lab of this Pulumi stack. Contacts no phone.

    Raises:
        OperationError: the configuration is invalid, or the simulated phones do not run.
    """
    if is_own_program():
        return _of_program(stack, stack.resources())
    lab = configured(stack)
    check_simulator_runs(stack, lab.ssh.private_key_file)
    return _lab(stack, lab, swarms.exports(stack.resources()))


def open_without_secrets(stack: PulumiStack, known: RecordedState | None = None) -> RecordedLab:
    """Loads the lab for read-only commands; secrets may be replaced by :data:`plain_file.HIDDEN`.

    It usually needs no passphrase, because it runs Pulumi only if the lab config or Pulumi's state
    cannot be read directly, or is invalid. ``known`` is the state, if the caller has read it.
    """
    if is_own_program():
        return RecordedLab(**vars(open_lab(stack)), recorded=known or recorded.read(stack))
    lab = _configured_without_secrets(stack) or configured(stack)
    check_simulator_runs(stack, lab.ssh.private_key_file)
    known = known or recorded.read(stack)
    lab = _with_recorded(lab, known.resources)
    return RecordedLab(**vars(_lab(stack, lab, known.outputs)), recorded=known)


def of_lost_program(stack: PulumiStack, backup: Mapping[str, Any]) -> DeployedLab | None:
    """Returns an own program's lab from the state ``backup``, if the present one lacks it."""
    if not is_own_program() or program_lab.has_members(stack.resources()):
        return None
    saved = resources_in(backup)
    return (
        _decrypted(stack, backup) if program_lab.is_encrypted(saved) else _of_program(stack, saved)
    )


def as_declared(lab: DeployedLab) -> DeployedLab:
    """Applies the program's edits of members and constraints that `up` has not deployed. An edit of
    the lab's file counts at once, too. Only a program with stacks in code is run for that."""
    if not lab.configured.program_stacks:
        return lab
    if not (text := lab.stack.preview_into(DECLARATION)):
        print(
            "warning: `pulumi preview` fails, so edits since the last `up` do not count",
            file=sys.stderr,
        )
        return lab
    declared = Declaration.parse(text)
    settings = program_lab.with_members(lab.configured, declared.nodes)
    kept = {name: lab.hosts[name] for name in settings.phones}
    return replace(lab, configured=settings, hosts=kept, declared_groups=declared.groups)


def with_passwords(lab: DeployedLab, backup: Mapping[str, Any]) -> DeployedLab:
    """Gives an own program's phones their passwords from the state ``backup``."""
    if not is_own_program():
        return lab
    known = _decrypted(lab.stack, backup).configured.phones
    phones = {
        name: replace(phone, password=known.get(name, phone).password)
        for name, phone in lab.configured.phones.items()
    }
    return replace(lab, configured=replace(lab.configured, phones=phones))


def _decrypted(stack: PulumiStack, backup: Mapping[str, Any]) -> DeployedLab:
    """Returns an own program's lab from the state ``backup``."""
    lab = ("--stack", stack.name)
    with Launch(("stack", *lab), ROOT).cli.on_state(stack.file, backup) as trial:
        state = json.loads(trial.call("stack", "export", "--show-secrets", *lab))
    return _of_program(stack, resources_in(state))


def _of_program(stack: PulumiStack, saved: Saved) -> DeployedLab:
    if program_lab.is_encrypted(saved):
        passphrase.provide(stack)
        saved = stack.decrypted_resources()
    return DeployedLab(
        stack=stack,
        configured=program_lab.settings(stack.name, saved, ROOT),
        hosts=program_lab.hosts(saved, ROOT),
        swarm_id=swarms.exports(saved).get("swarmId", ""),
    )


def _with_recorded(lab: Configured, saved: Saved) -> Configured:
    """Adds what the file does not say: the stacks in code, and if default backups have begun."""
    # If the state is lost, `restore` must still look for backups on the phones.
    may_be_lost = not DeployedSwarm.all(saved)
    if lab.backup and lab.backup.is_default and not (may_be_lost or DeployedCopies.all(saved)):
        lab = replace(lab, backup=None)
    stacks = program_lab.stacks(saved, ROOT, every=False)
    record_in_code(stacks.keys() - lab.stacks.keys())
    return replace(
        lab, program_stacks={key: stacks[key] for key in stacks if key not in lab.stacks}
    )


def _configured_without_secrets(stack: PulumiStack) -> Configured | None:
    written = plain_file.settings(stack.file)
    if written is None:
        return None
    values = {
        key: setting if isinstance(setting, str) else json.dumps(setting)
        for key, setting in written.items()
    }
    encrypted = {key for key, text in values.items() if plain_file.HIDDEN in text}
    if encrypted & {"phones", "ssh"}:
        return None
    try:
        return config.load(values, root=ROOT, encrypted=encrypted, name=stack.name)
    except config.ConfigError:
        return None


def _lab(stack: PulumiStack, lab: Configured, known: Mapping[str, Any]) -> DeployedLab:
    return DeployedLab(
        stack=stack,
        configured=lab,
        hosts=hosts(lab, known.get("phones") or {}),
        swarm_id=known.get("swarmId") or "",
        pages=known.get("pages") or {},
        closed_pages=known.get("closedPages") or {},
    )


def own_values(stack: PulumiStack) -> dict[str, dict[str, Any]]:
    """Returns the decrypted ``cloudlet:*`` Pulumi config values, by name without that prefix."""
    # Most commands have the passphrase by now, but `restore` must first restore the lab config.
    passphrase.provide(stack)
    values = stack.configuration().items()
    settings = {
        key.removeprefix(NAMESPACE): value for key, value in values if key.startswith(NAMESPACE)
    }
    texts = {key: value.get("value", "") for key, value in settings.items()}
    encrypted = [key for key, value in settings.items() if value.get("secret")]
    printing.hide(EncryptedValues(texts, encrypted, stack.file).spellings(ROOT))
    return settings


def hosts(configured: Configured, known: Mapping[str, Any]) -> dict[str, Host]:
    """Returns each phone's SSH host. ``known`` is the Pulumi stack's output named ``phones``."""
    return {
        name: Host(
            name=name,
            host=phone.ssh_host,
            port=phone.ssh_port,
            user=phone.user,
            key_file=str(configured.ssh.private_key_file),
            host_key=phone.host_key or known.get(name, {}).get("hostKey") or "",
        )
        for name, phone in configured.phones.items()
    }


def configured(stack: PulumiStack) -> Configured:
    """Returns the lab's validated configuration. Raises OperationError if it is invalid."""
    if is_own_program():
        return open_lab(stack).configured
    values = own_values(stack)
    try:
        lab = config.load(
            {key: value["value"] for key, value in values.items()},
            root=ROOT,
            encrypted={key for key, value in values.items() if value["secret"]},
            name=stack.name,
        )
    except config.ConfigError as error:
        raise OperationError(str(error)) from None
    return _with_recorded(lab, stack.resources())
