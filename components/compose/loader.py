"""Reads compose files into a typed stack. ``docker compose`` files first become a Swarm stack."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import cast

from . import secret_marks, secret_places
from .checks import empty_settings, specification, unset_credentials
from .checks.stand_ins import STAND_INS, warn_of_stand_ins
from .folders import releases
from .folders.data_folders import KnownFolder
from .folders.filler import finish_fillers
from .folders.imports import check_imports
from .identifiers import check_network_name
from .keys.build import share_builds
from .keys.dependencies import check_cycles, check_ends
from .keys.files import contents
from .keys.mounts import volumes
from .keys.networks import networks
from .keys.phones_needed import phones_needed, same_word_size
from .keys.prefixes import check_environment
from .keys.protections import check_pulls
from .keys.replacement import replacements, without_replaced
from .keys.supported_keys import TOP_IGNORED, TOP_KEYS, top_refusals
from .model import Content, Service, StackSpec
from .node import YamlNode
from .origin import Origins
from .report import Report
from .sections import (
    Part,
    appearances,
    check_key_positions,
    check_versions,
    last_entries,
    without_extensions,
)
from .services import FileContext, service
from .substitution import fill
from .tag_variables import tag_variables
from .translation.companions import check_companions
from .translation.disk import Disk
from .translation.run_time import as_at_run_time
from .translation.stack_files import report_closed_ports, translate_stack_files
from .translation.steps import translate
from .yaml_text import Value, parse


@dataclass(frozen=True, kw_only=True)
class ComposeFile:
    """The text of a compose file. ``source`` is the file's name in error messages."""

    source: str
    text: str


def load(
    text: str,
    *,
    source: str,
    stack: str,
    variables: Mapping[str, str],
    read: Callable[[str], bytes | str],
    builds: bool = False,
    origins: Origins | None = None,
) -> StackSpec:
    """Reads one compose file; see :func:`load_files`."""
    file = ComposeFile(source=source, text=text)
    return load_files(
        [file], stack=stack, variables=variables, read=read, builds=builds, origins=origins
    )


def load_files(
    files: Sequence[ComposeFile],
    *,
    stack: str,
    variables: Mapping[str, str],
    read: Callable[[str], bytes | str],
    builds: bool = False,
    origins: Origins | None = None,
) -> StackSpec:
    """Loads a stack from one or more compose files. Later files override earlier ones.

    ``stack`` prefixes all names in Swarm. Only ``variables`` are interpolated, not the process
    environment; ``origins`` says where each is defined. ``read`` returns the content of an env
    file, secret or config by its path relative to the first file, or raises :class:`OSError`.
    If ``builds`` is false, the key ``build`` is an error.

    Raises :class:`ComposeError` with all errors. No message contains the value of a secret
    variable. The result contains all values in plain text.
    """
    report = Report(source=files[0].source, origins=origins or {}, stand_ins=_stand_ins(variables))
    _check_variables(variables, report)
    parts = [
        _interpolated_sections(file, {**STAND_INS, **variables}, report.of(file.source))
        for file in files
    ]
    check_versions(parts)
    replaced = replacements(parts)
    parts = without_replaced(parts, replaced)
    _refuse_unset_variables(parts)
    for section in (node for part in parts for node in part.values() if node.is_mapping):
        for entry in section.entries().values():
            warn_of_stand_ins(entry.entries() if entry.is_mapping else {})
    translated, draft = translate_stack_files(parts, stack)
    spec = _stack(
        translated, parts, report, stack=stack, variables=variables, read=read, builds=builds
    )
    report_closed_ports(spec, translated, draft)
    report.raise_problems()
    return replace(spec, replaced=replaced, warnings=report.all_warnings(), notes=draft.notes())


def _refuse_unset_variables(parts: Sequence[Part]) -> None:
    layers = (node for nodes in appearances(parts, "services").values() for node in nodes)
    services = [node.entries() for node in layers if node.is_mapping]
    others = (node for part in parts for key, node in part.items() if key != "services")
    unset_credentials.refuse(services, others)
    declared = appearances(parts, "volumes")
    empty_settings.refuse(
        services, [(key, node) for key, nodes in declared.items() for node in nodes]
    )


def load_compose(
    paths: Sequence[str],
    *,
    stack: str,
    variables: Mapping[str, str],
    disk: Disk,
    builds: bool = False,
    origins: Origins | None = None,
    imports: bool = False,
    known_folders: Mapping[str, KnownFolder] | None = None,
) -> StackSpec:
    """Like :func:`load_files`, but with the semantics of ``docker compose``.

    If ``imports`` is true, the caller must copy :attr:`StackSpec.data_folders` to the phones before
    the services start. If it is false, a folder that needs such a copy is an error.
    ``known_folders`` has the roles that folders already have, by volume.
    """
    report = Report(
        source=disk.shown(paths[0]),
        origins=origins or {},
        compose=True,
        stand_ins=_stand_ins(variables),
    )
    _check_variables(variables, report)
    done = translate(
        paths,
        stack=stack,
        variables={**STAND_INS, **variables},
        disk=disk,
        report=report,
        known_folders=known_folders,
    )
    spec = _stack(
        [done.part],
        done.project.parts,
        report,
        stack=stack,
        variables=done.variables,
        read=done.read,
        builds=builds,
    )
    spec = as_at_run_time(spec, done.draft)
    check_companions(spec, done.draft)
    check_imports(done.draft.data_folders, spec.services, is_allowed=imports)
    report.raise_problems()
    return replace(
        spec,
        services=releases.finish_fillers(finish_fillers(spec.services, done.draft), done.draft),
        warnings=report.all_warnings(),
        unset_variables=tuple(sorted({*report.unset, *report.unfilled})),
        replaced=done.project.replaced,
        notes=done.draft.notes(),
        data_folders=tuple(done.draft.data_folders),
    )


def _stack(
    parts: Sequence[Part],
    written: Sequence[Part],
    report: Report,
    *,
    stack: str,
    variables: Mapping[str, str],
    read: Callable[[str], bytes | str],
    builds: bool,
) -> StackSpec:
    """Builds a stack's spec from ``parts``, its parsed compose files in Swarm's format. ``written``
    are the user's original files, for the schema check."""
    entries = appearances(parts, "services")
    if not entries and not report.problems:
        report.problem("services", "has no service; write at least one")
    known_networks = networks(last_entries(parts, "networks"), stack)
    around = FileContext(
        stack=stack,
        services=frozenset(entries),
        networks=known_networks,
        volumes=volumes(last_entries(parts, "volumes"), stack),
        secrets=contents(last_entries(parts, "secrets"), "secret", stack, variables, read),
        configs=contents(last_entries(parts, "configs"), "config", stack, variables, read),
        builds=builds,
        # The translation has filled in all that Compose would.
        variables={} if report.compose else variables,
        read=read,
    )
    services = {name: service(nodes, name, around) for name, nodes in entries.items()}
    services = share_builds(services, entries)
    optional = {
        name: unset_credentials.review_environment(services[name], nodes, variables)
        for name, nodes in entries.items()
    }
    used = {attachment.network for member in services.values() for attachment in member.attachments}
    own_networks = last_entries(parts, "networks")
    for key in sorted(used):
        if not known_networks[key].external:
            place = own_networks.get(key) or YamlNode(
                value=None, path=f"networks.{key}", report=report
            )
            check_network_name(place, known_networks[key].name)
            if known_networks[key].driver == "bridge":
                place.at("driver", None).problem(
                    "Swarm's services cannot use a bridge network, because it is on one phone "
                    "only; remove this line"
                )
    check_pulls(services, entries)
    check_cycles(services, entries)
    check_ends(services, entries)
    check_environment(services, entries)
    needed = phones_needed(entries)
    unmixed = same_word_size(entries)
    _check_ports(services, entries)
    specification.check(written)
    report.raise_problems()
    places = secret_places.find(parts, stack, report)
    return StackSpec(
        name=stack,
        services=services,
        networks={key: network for key, network in known_networks.items() if key in used},
        secrets={
            key: content
            for key, content in around.secrets.items()
            if not _for_builds_alone(key, content, services.values())
        },
        configs=around.configs,
        fixed_volumes={
            volume.name: key
            for key, volume in around.volumes.items()
            if not volume.external and volume.name != f"{stack}_{key}"
        },
        phones_needed=needed,
        same_word_size=unmixed,
        tag_variables=tag_variables(entries),
        warnings=report.all_warnings(),
        unset_variables=tuple(report.unset),
        optional_credentials={name: unset for name, unset in optional.items() if unset},
        secret_values=frozenset(_secrets_beside_services(parts, services.values())),
        secret_files=frozenset(report.secret_files),
        shadowing=report.shadowing,
        secret_places=places,
    )


def _secrets_beside_services(parts: Sequence[Part], services: Iterable[Service]) -> Iterator[str]:
    """Yields the texts with a secret that reach other resources than a service."""
    for section in ("networks", "volumes", "secrets", "configs"):
        for node in last_entries(parts, section).values():
            for key, inner in node.entries().items():
                if key in ("labels", "driver_opts"):
                    yield from secret_marks.secret_entries(inner)
    for member in services:
        if any(mark.key == "image" for mark in member.secret_marks):
            yield member.image


def _for_builds_alone(key: str, content: Content, services: Collection[Service]) -> bool:
    """Whether a compose secret is used only by image builds, so that no phone needs it."""
    built = [
        service
        for service in services
        if service.build and content in service.build.secrets.values()
    ]
    runs = [item.source for service in services for item in service.secrets]
    return bool(built) and key not in runs


def _top(file: ComposeFile, report: Report) -> dict[str, Value]:
    document = parse(file.text, source=file.source)
    root = YamlNode(value=document, path="", report=report)
    known = root.fields(TOP_KEYS, refused=top_refusals(), ignored=TOP_IGNORED)
    check_key_positions(root, known)
    return {key: without_extensions(document[key]) for key in known}


def _interpolated_sections(
    file: ComposeFile, variables: Mapping[str, str], report: Report
) -> dict[str, YamlNode]:
    return {
        key: YamlNode(value=fill(value, variables, key, report), path=key, report=report)
        for key, value in _top(file, report).items()
    }


def _stand_ins(variables: Mapping[str, str]) -> dict[str, str]:
    return {name: name for name in STAND_INS if name not in variables}


def _check_variables(variables: Mapping[str, str], report: Report) -> None:
    for name, value in variables.items():
        if not isinstance(cast(object, value), str):
            report.problem(
                "", f"variable {name} is no text; only Stack's argument variables takes an Output"
            )
        elif any("\ud800" <= letter <= "\udfff" for letter in name + value):
            report.problem(
                "",
                f"variable {name} contains half of a character (a surrogate); write its value "
                "again",
            )
    report.raise_problems()


def _check_ports(
    services: Mapping[str, Service], entries: Mapping[str, Sequence[YamlNode]]
) -> None:
    """Reports each port that two services publish on Swarm's routing mesh."""
    owners: dict[tuple[int, str], list[tuple[str, str]]] = {}
    for name, member in services.items():
        for port in member.ports:
            if port.published is None:
                continue
            taken = owners.setdefault((port.published, port.protocol), [])
            for owner, mode in taken:
                if owner != name and "ingress" in (mode, port.mode):
                    entries[name][-1].at("ports", None).problem(
                        f"services.{owner} publishes port {port.published} already; publish a "
                        "different port"
                    )
                    break
            taken.append((name, port.mode))
