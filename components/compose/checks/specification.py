"""Validates compose files against the JSON Schema of the Compose specification.

This check runs last: the other modules give better messages, but only the schema covers every
allowed form. It is a data file of this package (see ``schema/README.md``).
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import TYPE_CHECKING, Any, cast

lazy from jsonschema import Draft202012Validator

from components.compose.keys.supported_keys import SERVICE_IGNORED
from components.compose.node import YamlNode, one_of, unknown_key
from components.compose.report import join
from components.compose.sections import Part
from components.compose.substitution import Text, not_set
from components.compose.yaml_text import Value

from .published import schema, service_keys

if TYPE_CHECKING:
    from jsonschema.exceptions import ValidationError

_KINDS = {
    "array": "a list",
    "boolean": "true or false",
    "integer": "a whole number",
    "number": "a number",
    "object": "a mapping",
    "string": "text",
}
# The Docker CLI has this key; the specification calls it cgroup.
_DOCKERS_OWN = ("cgroupns_mode",)


def check(parts: Sequence[Part]) -> None:
    """Reports each violation of the Compose schema, unless that key already has an error."""
    for part in parts:
        document = {section: node.value for section, node in part.items()}
        for error in cast("Any", _validator()).iter_errors(document):
            for cause in _causes(error):
                _report(cause, part)


@cache
def _validator() -> Draft202012Validator:
    published = schema()
    definitions = published["$defs"]
    # The schema has these keys in three definitions, which are joined here. Otherwise a mistake in
    # one definition would make each key of the others unknown.
    properties = service_keys(published)
    # Swarm ignores these keys, so none of their values is wrong.
    properties |= {key: {} for key in (*SERVICE_IGNORED, *_DOCKERS_OWN)}
    definitions["service"] = {
        "type": ["object", "null"],
        "properties": properties,
        "patternProperties": {"^x-": {}},
        "additionalProperties": False,
    }
    return Draft202012Validator(published)


def _causes(error: ValidationError) -> Iterator[ValidationError]:
    """Yields the errors of the JSON Schema ``oneOf`` branch that the user most likely meant."""
    forms: dict[object, list[ValidationError]] = {}
    for cause in error.context or ():
        forms.setdefault(cause.relative_schema_path[0], []).append(cause)
    meant = [causes for causes in forms.values() if not any(map(_of_another_kind, causes))]
    if not meant:
        yield error
        return
    for cause in meant[0]:
        yield from _causes(cause)


def _of_another_kind(error: ValidationError) -> bool:
    return error.validator == "type" and not error.relative_path


def _report(error: ValidationError, part: Part) -> None:
    section, *steps = error.absolute_path
    path = str(section)
    for step in steps:
        path = f"{path}[{step}]" if isinstance(step, int) else join(path, str(step))
    report = part[str(section)].report
    node = YamlNode(value=cast("Value", error.instance), path=path, report=report)
    if _is_tolerated(error, node):
        return
    for place, text in _problems(error, node):
        if not report.has_problem_at(place):
            report.problem(place, text)


def _is_tolerated(error: ValidationError, node: YamlNode) -> bool:
    # A key without a value counts as missing.
    if node.value is None or (node.value is False and node.path.endswith(".restart")):
        return True
    if not node.report.compose:
        return False
    # Compose checks after it has merged the files and removed repeated items.
    return error.validator in ("uniqueItems", "required")


def _problems(error: ValidationError, node: YamlNode) -> Iterable[tuple[str, str]]:
    """Returns the path and text of each problem. If a variable is the cause, only that counts."""
    values = node.value if isinstance(node.value, list) else [node.value]
    texts = [value for value in values if type(value) is Text]
    if any(text.broken for text in texts):
        # The failed substitution has its own message.
        return []
    if unset := [name for text in texts for name in text.unset]:
        return [(node.path, not_set(unset[0]))]
    return _texts(error, node)


def _texts(error: ValidationError, node: YamlNode) -> Iterator[tuple[str, str]]:
    """Yields the key path and message of each schema violation, without variables' values."""
    wanted = cast("Any", error.validator_value)
    match error.validator:
        case "type" | "oneOf":
            yield node.path, _kind(error, node)
        case "additionalProperties":
            yield from _unknown(cast("Mapping[str, Any]", error.schema), node)
        case "enum":
            yield node.path, f"{node.shown} is unknown; write {one_of(wanted)}"
        case "required":
            missing = [key for key in wanted if key not in node.entries()]
            yield node.path, f"has no {one_of(missing)}; write {missing[0]}: and its value"
        case "uniqueItems":
            yield node.path, "has the same item twice; remove one of them"
        case "minimum":
            yield node.path, f"{node.shown} is out of range; write a number from {wanted}"
        case _:
            yield (
                node.path,
                f"the Compose specification does not allow {node.shown} here; correct it",
            )


def _kind(error: ValidationError, node: YamlNode) -> str:
    wanted: list[str] = []
    for cause in error.context or [error]:
        if cause.validator == "type":
            kinds = cast("str | list[str]", cause.validator_value)
            wanted += [kinds] if isinstance(kinds, str) else kinds
    named = list(dict.fromkeys(_KINDS[kind] for kind in wanted if kind in _KINDS))
    quoted = ""
    if "string" in wanted and not (node.is_list or node.is_mapping):
        quoted = f'; write "{node.shown}"'
    return f"must be {one_of(named)}, not {node.shown}{quoted}"


def _unknown(wanted: Mapping[str, Any], node: YamlNode) -> Iterator[tuple[str, str]]:
    known: Mapping[str, object] = wanted.get("properties", {})
    forms: Mapping[str, object] = wanted.get("patternProperties", {})
    for key, entry in node.entries().items():
        if key in known or any(re.search(form, key) for form in forms):
            continue
        if known:
            yield entry.path, unknown_key(entry, key, known)
        elif not key:
            yield node.path, "has an entry without a name; write one, or remove the entry"
        else:
            yield (
                entry.path,
                "the Compose specification does not allow this name; write letters, digits and . "
                "_ or -",
            )
