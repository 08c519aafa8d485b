"""Loads, places and checks stacks: those of a lab's file, and each ``Stack`` of a program."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from components.base import repeats
from components.compose import ComposeError, StackSpec, secret_places
from components.compose.model import services_by_name
from components.images.versions.lock_file import LockFile
from components.members.layout import SwarmLayout
from components.names import login, one_machine
from components.names.hostnames import Hostnames, Routed, Specs, adapted
from components.names.proxy import Route
from components.placement import diagnostics, dns_port, host_network, protection
from components.project import run_options
from components.project.hints import hint
from components.storage.folders import lab_keys
from components.storage.folders.image_mounts import ImageMounts
from components.storage.folders.review import Review, review
from components.storage.folders.stack_source import StackSource


@dataclass(frozen=True, kw_only=True)
class WantedStack:
    """A stack to load. ``variables`` names those that the user wrote for this stack. ``load``
    reads ``source`` and applies the stack's own settings; it raises ComposeError."""

    source: StackSource
    variables: Collection[str]
    load: Callable[[], StackSpec]


@dataclass(frozen=True, kw_only=True)
class Surroundings:
    """What stacks must fit. ``root`` is the project's folder."""

    root: Path
    layout: SwarmLayout
    mounts: ImageMounts
    earlier: Specs = field(default_factory=dict[str, StackSpec])
    """The swarm's stacks that are placed already."""
    lock: LockFile = field(default_factory=LockFile)
    secrets: frozenset[str] = frozenset()
    key_files: Collection[Path] = ()
    """The files with the lab's SSH keys and passphrase."""
    stores: Mapping[str, int] = frozendict()
    """The size in MB of each failover stack's store."""
    hostnames: Hostnames | None = None
    shares_dns_port: bool = False
    """Whether the phones redirect port 53, which they must know before they are set up."""


@dataclass(frozen=True, kw_only=True)
class LabStacks:
    """Docker stacks, ready to deploy; ``specs`` include the HTTPS proxy's."""

    specs: dict[str, StackSpec]
    routes: list[Route]
    warnings: list[str]


def load_stacks(
    wanted: Sequence[WantedStack],
    around: Surroundings,
    check: Callable[[Specs], Review] = lambda _: Review(),
) -> LabStacks:
    """Loads the stacks, adds the HTTPS proxy and placement constraints, and checks the result.
    ``check`` has the caller's own messages about the stacks as they are written.

    Raises:
        ComposeError: with one line for each mistake in the compose files.
    """
    layout, secrets, hostnames = around.layout, around.secrets, around.hostnames
    names = hostnames and hostnames.names
    loaded, read = _load(wanted, around, check)
    routed = (
        hostnames.route(loaded, layout) if hostnames else Routed(specs=adapted(loaded, (), layout))
    )
    own_routes = [route for route in routed.routes if route.service in services_by_name(loaded)]
    proxied = _with_ports(loaded) - _with_ports(routed.specs)
    placed = layout.place(routed.specs, proxied, around.earlier.values())
    imports = review(placed, around.root)
    lost = login.lost_protection(names, own_routes, loaded, around.earlier.values())

    errors = [
        *read.problems,
        *routed.errors,
        *lost.errors,
        *layout.conflicts({**around.earlier, **routed.specs}, secrets),
        *layout.errors(placed),
        *protection.errors(placed, around.stores, layout.nodes),
        *(dns_port.problems(placed) if around.shares_dns_port else ()),
        *imports.problems,
        *lab_keys.problems(loaded, around.key_files),
        *(variables_without_value(loaded.values()) if run_options.current().unattended else ()),
    ]
    if errors:
        # A variable may have no value because its name is misspelt.
        raise ComposeError(secret_places.masked((*read.warnings, *errors), loaded.values()))
    warnings = [
        *read.warnings,
        *(line for spec in loaded.values() for line in one_machine.warnings(spec, own_routes)),
        *lost.warnings,
        *routed.warnings,
        *imports.warnings,
        *protection.warnings(placed, around.stores),
        *layout.warnings(placed),
    ]
    specs = diagnostics.with_notes(host_network.with_notes(placed), layout.nodes)
    if around.shares_dns_port:
        specs = dns_port.on_spare_port(specs)
    if hostnames:
        specs = {name: hostnames.with_hosts(spec) for name, spec in specs.items()}
    owners = {
        line: name
        for name, spec in placed.items()
        for line in secret_places.masked(spec.warnings, loaded.values())
    }
    return LabStacks(
        specs=secret_places.with_masked_notes(specs),
        routes=[*routed.routes],
        warnings=repeats.merged(secret_places.masked(warnings, loaded.values()), owners),
    )


def variables_without_value(specs: Iterable[StackSpec]) -> list[str]:
    """Returns the errors of an unattended run, whose computer may lack a git-ignored ``.env``."""
    return [
        f"stacks.{spec.name}: {', '.join(spec.unset_variables)} would be deployed without a value, "
        "so nothing was done. Copy the stack's .env to this computer, or give each variable a "
        f'value, "" for an empty one; `{hint("preview")}` says where'
        for spec in specs
        if spec.unset_variables
    ]


def _load(
    wanted: Sequence[WantedStack], around: Surroundings, check: Callable[[Specs], Review]
) -> tuple[Specs, Review]:
    """Returns the valid stacks with their images' volumes, and the messages about all stacks."""
    written: dict[str, StackSpec] = {}
    loaded: dict[str, StackSpec] = {}
    messages = Review()
    for stack in wanted:
        name, folder = stack.source.name, stack.source.files[0].parent
        try:
            messages.warnings += stack.source.unused(stack.variables)
            written[name] = stack.load()
            loaded[name] = around.mounts.add(written[name], around.lock.of(name), folder)
        except ComposeError as error:
            messages.problems += error.problems
    checked = check(written)
    messages.problems += checked.problems
    messages.warnings += checked.warnings
    return loaded, messages


def _with_ports(specs: Specs) -> set[str]:
    return {name for name, (_, service) in services_by_name(specs).items() if service.ports}
