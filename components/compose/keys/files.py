"""Reads secrets and configs, and how each service uses them."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Literal

from components.base import missing_content
from components.compose.collapse import collapse
from components.compose.identifiers import (
    NAMESPACE_LABEL,
    check_content_name,
    external_name,
    own_name,
)
from components.compose.model import Content, FileReference
from components.compose.node import Fields, YamlNode, no_such
from components.compose.report import VARIABLE_PLACES, as_secret
from components.compose.substitution import Text
from components.project.hints import set_secret
from components.project.program_terms import by_form, setting_name

from .environment import Read, read_bytes
from .formats import FORMAT, check_format
from .prefixes import BEGINS_WITH, missing_prefix, warn_of_address

Kind = Literal["secret", "config"]

# Docker cannot create a secret from a variable, so these entries are `external` for it. cloudlet
# creates the secret from the variable named here.
FROM_VARIABLE = "x-cloudlet-environment"

_WRITTEN = ("file", "content")
_SOURCES = (*_WRITTEN, "environment", FROM_VARIABLE)
_KEYS = ("name", "external", "labels", "template_driver", BEGINS_WITH, FORMAT, *_SOURCES)
LARGEST = {"secret": 500 * 1024, "config": 1000 * 1024}


def contents(
    entries: Mapping[str, YamlNode],
    kind: Kind,
    stack: str,
    variables: Mapping[str, str],
    read: Read,
) -> dict[str, Content]:
    """Parses the top-level secrets or configs. Like Docker, it includes the unused ones."""
    return {
        key: _content(key, entry, kind=kind, stack=stack, variables=variables, read=read)
        for key, entry in entries.items()
    }


def _content(
    key: str, node: YamlNode, *, kind: Kind, stack: str, variables: Mapping[str, str], read: Read
) -> Content:
    refused = _refused_keys(kind)
    fields = node.fields({known for known in _KEYS if known not in refused}, refused=refused)
    sources = [source for source in _SOURCES if source in fields]

    external = None if FROM_VARIABLE in fields else external_name(key, fields)
    if external is not None:
        for source in sources:
            fields[source].problem(
                f"has no effect on an external {kind}; remove this key, or external"
            )
        return Content(name=external, external=True)

    given_name = own_name(fields)
    name = given_name or f"{stack}_{key}"
    check_content_name(fields["name"] if given_name else node, name, pinned=given_name is not None)

    data = b""
    if len(sources) == 1:
        (source,) = sources
        if kind == "secret" and source == "file":
            node.report.secret_files.add(fields[source].text())
        data = _data(fields[source], kind, source, variables, read)
        if data is not None:
            _check_data(data, kind, source, fields)
    else:
        _report_source_count(node, kind, len(sources))
    return Content(
        name=name,
        data=data,
        labels=fields.string_map("labels") | {NAMESPACE_LABEL: stack},
        pinned_name=given_name is not None,
        template_driver=fields.read("template_driver", YamlNode.text, ""),
    )


def _refused_keys(kind: Kind) -> dict[str, str]:
    no_driver = (
        f"the phones have no driver for {kind}s; remove this key, and write file: or environment:"
    )
    refused = {"driver": no_driver, "driver_opts": no_driver}
    if kind == "secret":
        refused["content"] = (
            "a secret must not be in the file; write environment: NAME and put NAME under "
            f"{setting_name('cloudlet:secrets')}"
        )
    return refused


def _report_source_count(node: YamlNode, kind: Kind, count: int) -> None:
    if any(key in node.entries() for key in _refused_keys(kind)):
        # That key's own message already says what to write.
        return
    choices = "file, environment, content" if kind == "config" else "file, environment"
    what = "has no content" if count == 0 else "has several contents"
    node.report.problem(node.path, f"{what}; write one of {choices} or external: true")


def _check_data(data: bytes, kind: Kind, source: str, fields: Fields) -> None:
    """Checks the size of the data, and the prefix and format that the compose file demands."""
    place = fields[source]
    if not data or len(data) > LARGEST[kind]:
        what = f"larger than {LARGEST[kind]} bytes" if data else "empty"
        place.problem(f"the {kind} is {what}, which Swarm refuses; {_correction(place, source)}")
        return
    if BEGINS_WITH in fields:
        if mistake := missing_prefix(data, fields[BEGINS_WITH]):
            what = f"the {kind}" if source in _WRITTEN else f"the value of {place.shown}"
            place.problem(f"{what} {mistake}; {_correction(place, source)}")
        else:
            warn_of_address(data.decode(errors="replace"), place)
    if FORMAT in fields:
        check_format(data, fields[FORMAT], place)


def _data(
    node: YamlNode, kind: Kind, source: str, variables: Mapping[str, str], read: Read
) -> bytes | None:
    if source == "content":
        return node.text().encode()
    if source == "file":
        return _file(node, kind, read) if node.name().strip() else None
    value = variables.get(node.name())
    if value is None:
        node.problem(
            f"variable {node.shown} is not defined; write it {VARIABLE_PLACES}, or "
            f"{as_secret(_plain_name(node))}"
        )
        return None
    return value.encode()


def _file(node: YamlNode, kind: Kind, read: Read) -> bytes | None:
    data = read_bytes(node.text(), read, node, may_be_encrypted=True)
    # The translation has checked the mounted files, from which it generates configs.
    if "\0" not in node.text() and (why := missing_content.why_encrypted(data or b"")):
        if kind == "secret":
            node.problem(
                f"file {node.shown} {why}. If the service decrypts it, list it under configs, with "
                "its path in /run/secrets as the target"
            )
            return None
        node.warn(f"file {node.shown} {why}, unless the service decrypts it")
    return data


def _plain_name(node: YamlNode) -> str:
    """Returns a variable's name for a message, or the placeholder "NAME" if it may be secret."""
    return "NAME" if isinstance(node.value, Text) else node.name()


def _correction(node: YamlNode, source: str) -> str:
    """Returns advice on where to correct the content of a secret or config, without showing it."""
    if source in _WRITTEN:
        return "change its content"
    variable, origins = _plain_name(node), node.report.origins
    secret = f"secrets.{variable}"
    if variable in origins and (key := origins[variable].key) != secret:
        return f"correct {key}"
    setter = by_form(
        lab=f"`{set_secret(f'cloudlet:{secret}')}`",
        program=f'Stack(secrets={{"{variable}": …}})',
        of="Stack",
    )
    return f"write it again with {setter}"


def references(
    nodes: Iterable[YamlNode | None], kind: Kind, known: Mapping[str, Content]
) -> tuple[FileReference, ...]:
    """Parses the secrets or configs that one service uses; ``nodes`` has its list from each compose
    file. The result is sorted by name in Swarm, as the Docker CLI sends it."""

    def placed(node: YamlNode) -> Iterator[tuple[FileReference, YamlNode]]:
        for item in node.items():
            reference = _reference(item, kind, known)
            if reference is not None:
                yield reference, item

    merged = collapse(
        nodes, placed, key=lambda reference: reference.source, what=f"reference to a {kind}"
    )
    targets: set[str] = set()
    for reference, place in merged:
        if reference.target in targets:
            place.problem(
                f"a second {kind} at the same target; write a different target for this one"
            )
        targets.add(reference.target)
    used = (reference for reference, _ in merged)
    return tuple(sorted(used, key=lambda reference: known[reference.source].name))


def _reference(node: YamlNode, kind: Kind, known: Mapping[str, Content]) -> FileReference | None:
    keys = {"source", "target", "uid", "gid", "mode"}
    fields = node.fields(keys) if node.is_mapping else Fields(source=node)
    if "source" not in fields:
        node.problem(f"has no source; write source: with the {kind}'s name")
        return None
    source = fields["source"].text()
    if source not in known:
        if source:
            fields["source"].problem(f"{fields['source'].shown}: {no_such(kind, source, known)}")
        return None
    return FileReference(
        source=source,
        target=fields.read("target", YamlNode.name, source),
        uid=fields.read("uid", YamlNode.scalar, "0"),
        gid=fields.read("gid", YamlNode.scalar, "0"),
        mode=fields.read("mode", _mode, 0o444),
    )


def _mode(node: YamlNode) -> int:
    # The Docker CLI reads a quoted "0444" as a decimal number, which is never intended.
    if isinstance(node.value, str) and node.value.startswith("0") and node.value != "0":
        node.problem(
            "Docker reads a mode in quotes as a decimal number; write it without quotes, as in 0444"
        )
        return 0
    return node.integer(maximum=0o7777)
