"""Loads a lab from its file and from Pulumi's state, with the SSH hosts of its phones."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from components import config
from components.config.lab import LabConfig as Configured
from components.remote.ssh import Host

from . import passphrase, plain_file, recorded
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
    pages: Mapping[str, str] = field(default_factory=dict[str, str])

    @property
    def managers(self) -> list[Host]:
        """The phones with the role manager in the lab's config file; never empty."""
        return [self.hosts[phone.name] for phone in self.configured.managers]

    def host(self, phone: str) -> Host:
        try:
            return self.hosts[phone]
        except KeyError:
            raise OperationError(
                f"{self.stack.file.name} has no phone {phone!r}; it has {', '.join(self.hosts)}"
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
    lab = configured(stack)
    check_simulator_runs(stack, lab.ssh.private_key_file)
    return _lab(stack, lab, stack.outputs())


def open_without_secrets(stack: PulumiStack, known: RecordedState | None = None) -> RecordedLab:
    """Loads the lab for read-only commands; secrets may be replaced by :data:`plain_file.HIDDEN`.

    It usually needs no passphrase, because it runs Pulumi only if the lab config or Pulumi's state
    cannot be read directly, or is invalid. ``known`` is the state, if the caller has read it.
    """
    lab = _configured_without_secrets(stack) or configured(stack)
    check_simulator_runs(stack, lab.ssh.private_key_file)
    known = known or recorded.read(stack)
    return RecordedLab(**vars(_lab(stack, lab, known.outputs)), recorded=known)


def _configured_without_secrets(stack: PulumiStack) -> Configured | None:
    written = plain_file.settings(stack.file)
    if written is None:
        return None
    values = {key: it if isinstance(it, str) else json.dumps(it) for key, it in written.items()}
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
    )


def own_values(stack: PulumiStack) -> dict[str, dict[str, Any]]:
    """Returns the decrypted ``cloudlet:*`` Pulumi config values, by name without that prefix."""
    # Most commands have the passphrase by now, but `restore` must first restore the lab config.
    passphrase.provide(stack)
    values = stack.configuration().items()
    return {
        key.removeprefix(NAMESPACE): value for key, value in values if key.startswith(NAMESPACE)
    }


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
    values = own_values(stack)
    try:
        return config.load(
            {key: value["value"] for key, value in values.items()},
            root=ROOT,
            encrypted={key for key, value in values.items() if value["secret"]},
            name=stack.name,
        )
    except config.ConfigError as error:
        raise OperationError(str(error)) from None
