"""Parses YAML as the Docker CLI does.

Docker's YAML library differs from PyYAML in compose files: ``yes`` and ``on`` are text, ``22:22``
is text and no number, the same key twice is an error, and a number with a leading zero is octal.
"""

import math
import re
from collections.abc import Generator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, cast

import yaml

from components.base.user_files import LimitedLoader, YamlLimitError, naming_depth_limit, position
from components.base.yaml_mistakes import explain

from .report import ComposeError, one_line, use_compose
from .yaml_blanks import ODD_BLANK, cause, has_odd_blank

type Scalar = bool | int | float | str | None
type Value = Scalar | list[Value] | dict[str, Value]

_TAG = "tag:yaml.org,2002:"
_NO_TEXT = "a key must be text; write it in quotes"
_PORT_AS_KEY = 'write each port as a list item without spaces, as in - "8000:80"'
_REPLACING = ("!override", "!reset")
# The line breaks that libyaml counts.
_LINE_START = re.compile(r"(?<=[\n\x85\u2028\u2029])|(?<=\r)(?!\n)")
# Each one costs a further scan of the file.
_MAX_BARE_KEYS = 100


class _ComposeLoader(LimitedLoader):
    pass


# PyYAML's own table also has dates and numbers to the base 60.
_ComposeLoader.yaml_implicit_resolvers = {}


_FORMS: dict[str, list[re.Pattern[str]]] = {}


def _resolve(kind: str, pattern: str, first: str) -> None:
    form = re.compile(rf"(?:{pattern})\Z")
    _FORMS.setdefault(kind, []).append(form)
    add = cast("Any", _ComposeLoader).add_implicit_resolver
    add(_TAG + kind, form, [*first, ""] if kind == "null" else [*first])


_DIGITS = "+-.0123456789"
_resolve("bool", "true|True|TRUE|false|False|FALSE", "tTfF")
_resolve("null", "~|null|Null|NULL|", "~nN")
_resolve("int", r"[-+]?(?:0[xX][0-9a-fA-F_]+|0[bB][01_]+|0[oO]?[0-7_]+|0|[1-9][0-9_]*)", _DIGITS)
_resolve("float", r"[-+]?(?:\.[0-9]+|[0-9][0-9_]*(?:\.[0-9_]*)?)(?:[eE][-+]?[0-9]+)?", _DIGITS)
_resolve("float", r"[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN)", _DIGITS)
_resolve("merge", "<<", "<")


@dataclass(frozen=True, kw_only=True)
class Document:
    """One YAML document of a compose file. ``tagged`` has the paths of its keys with ``!override``
    or ``!reset``. Those with ``!reset`` are left out of ``value``."""

    value: dict[str, Value]
    tagged: Sequence[tuple[str, ...]] = ()


def parse(
    text: str, *, source: str, tagged: list[tuple[str, ...]] | None = None
) -> dict[str, Value]:
    """Parses a compose file into a mapping. Raises :class:`ComposeError` with line and column.

    With ``tagged``, the tags ``!override`` and ``!reset`` are allowed, and their paths are appended
    to that list. Keys with ``!reset`` are left out of the result.
    """
    text = _with_spaces_after_keys(text)
    with _explained(text, source):
        root = yaml.compose(text, Loader=_ComposeLoader)
        if root is None and tagged is not None:
            return {}
        if root is None:
            raise _error(source, "the file is empty; write at least one service under services")
        return _top_mapping(_Builder(tagged).build(root), source)


def parse_documents(text: str, *, source: str) -> list[Document]:
    """Like :func:`parse`, for a file of ``docker compose``, in which ``---`` may separate several
    documents. Empty ones are left out."""
    documents: list[Document] = []
    text = _with_spaces_after_keys(text)
    with _explained(text, source):
        for root in _ComposeLoader(text).get_all_nodes():
            tagged: list[tuple[str, ...]] = []
            if (value := _Builder(tagged).build(root)) is not None:
                documents.append(Document(value=_top_mapping(value, source), tagged=tagged))
    return documents


def _with_spaces_after_keys(text: str) -> str:
    """Turns ``{data:}`` into ``{data: }``. YAML 1.2 allows the first form, but libyaml does not."""
    for _ in range(_MAX_BARE_KEYS if re.search(r":[,}]", text) else 0):
        if (colon := _unexpected_colon(text)) is None or not text.startswith((":,", ":}"), colon):
            break
        text = f"{text[: colon + 1]} {text[colon + 1 :]}"
    return text


def _unexpected_colon(text: str) -> int | None:
    """Returns the position of the colon at which libyaml stops, if it does."""
    # The parser reports any other error.
    with suppress(yaml.YAMLError, YamlLimitError, ValueError, OverflowError, RecursionError):
        try:
            _ComposeLoader(text).get_all_nodes()
        except yaml.MarkedYAMLError as error:
            if error.problem == "found unexpected ':'" and (mark := error.problem_mark):
                return sum(map(len, _LINE_START.split(text)[: mark.line])) + mark.column
    return None


def _top_mapping(value: Value, source: str) -> dict[str, Value]:
    if not isinstance(value, dict):
        raise _error(
            source, "must be a mapping with services; write services: and the services below it"
        )
    return value


def _error(source: str, what: str, mark: yaml.Mark | None = None) -> ComposeError:
    return ComposeError((one_line(f"{source}: {position(mark)}{what}"),))


@contextmanager
def _explained(text: str, source: str) -> Generator[None]:
    """Turns the errors of parsing ``text`` into ComposeError."""
    try:
        with naming_depth_limit():
            yield
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark
        if mark and (why := cause(text, mark.line)):
            raise ComposeError((f"{source}: line {why[0] + 1}: {why[1]}",)) from None
        mark, what = explain(error, text)
        raise _error(source, f"not valid YAML: {what}", mark) from None
    except YamlLimitError as error:
        raise _error(source, str(error)) from None
    except yaml.YAMLError, ValueError, OverflowError:
        raise _error(source, "not valid YAML: it contains characters that YAML forbids") from None


class _Builder:
    def __init__(self, tagged: list[tuple[str, ...]] | None) -> None:
        self._tagged = tagged
        self._path: list[str] = []

    def build(self, node: yaml.Node) -> Value:
        replaces = self._tagged is not None and node.tag in _REPLACING
        if isinstance(node, yaml.ScalarNode):
            return _scalar(_untagged(node) if replaces else node)
        if not replaces and node.tag not in (_TAG + "seq", _TAG + "map"):
            raise _unknown_tag(node)
        if isinstance(node, yaml.SequenceNode):
            built = [
                (child.tag, self.build(child)) for child in cast("list[yaml.Node]", node.value)
            ]
            return [value for tag, value in built if tag != "!reset"]
        return self._mapping(cast("yaml.MappingNode", node))

    def _mapping(self, node: yaml.MappingNode) -> dict[str, Value]:
        values: dict[str, Value] = {}
        reset: set[str] = set()
        merged: dict[str, Value] = {}
        for key_node, value_node in cast("list[tuple[yaml.Node, yaml.Node]]", node.value):
            if key_node.tag == _TAG + "merge":
                for name, value in self._merge(value_node).items():
                    merged.setdefault(name, value)
                continue
            if isinstance(key_node, yaml.MappingNode):
                raise _invalid(
                    node, 'a value that begins with { must be in quotes, as in "{{.Node.ID}}"'
                )
            if not isinstance(key_node, yaml.ScalarNode) or key_node.tag != _TAG + "str":
                raise _invalid(key_node, _PORT_AS_KEY if self._path[2:] == ["ports"] else _NO_TEXT)
            key: str = key_node.value
            if not key_node.style and has_odd_blank(key):
                raise _invalid(key_node, ODD_BLANK)
            if key in values:
                raise _invalid(key_node, f"the key {key} is given twice")
            self._path.append(key)
            values[key] = self.build(value_node)
            if self._tagged is not None and value_node.tag in _REPLACING:
                self._tagged.append(tuple(self._path))
            if value_node.tag == "!reset":
                reset.add(key)
            self._path.pop()
        values |= {name: value for name, value in merged.items() if name not in values}
        return {name: value for name, value in values.items() if name not in reset}

    def _merge(self, node: yaml.Node) -> dict[str, Value]:
        value = self.build(node)
        parts = value if isinstance(value, list) else [value]
        merged: dict[str, Value] = {}
        for part in parts:
            if not isinstance(part, dict):
                raise _invalid(node, "<< takes a mapping or a list of mappings")
            for name, item in part.items():
                merged.setdefault(name, item)
        return merged


def _invalid(node: yaml.Node, problem: str) -> yaml.YAMLError:
    return yaml.MarkedYAMLError(problem=problem, problem_mark=node.start_mark)


def _untagged(node: yaml.ScalarNode) -> yaml.ScalarNode:
    fitting = (
        kind for kind, forms in _FORMS.items() if any(form.match(node.value) for form in forms)
    )
    kind = "str" if node.style else next(fitting, "str")
    return yaml.ScalarNode(_TAG + kind, node.value, node.start_mark)


def _unknown_tag(node: yaml.Node) -> yaml.YAMLError:
    problem = "compose files cannot have this tag; remove it, or write the value in quotes"
    if node.tag in _REPLACING:
        problem = (
            f"docker stack deploy does not know {node.tag}; change the earlier file, or "
            f"{use_compose()}"
        )
    return _invalid(node, problem)


def _scalar(node: yaml.ScalarNode) -> Scalar:
    text: str = node.value
    kind = node.tag.removeprefix(_TAG)
    if kind not in (*_FORMS, "str"):
        raise _unknown_tag(node)
    # A tag such as !!int may stand before text of another type.
    if kind in _FORMS and not any(form.match(text) for form in _FORMS[kind]):
        raise _invalid(node, f"the tag !!{kind} does not fit its value")
    if kind == "null":
        return None
    if kind == "bool":
        return text.lower() == "true"
    if kind == "int":
        return _integer(text)
    if kind == "float":
        return _float(text)
    return text


def _integer(text: str) -> int | float:
    digits = text.replace("_", "").lower()
    sign = -1 if digits.startswith("-") else 1
    digits = digits.lstrip("+-")
    base = 10
    for prefix, its_base in (("0x", 16), ("0b", 2), ("0o", 8), ("0", 8)):
        if digits.startswith(prefix) and len(digits) > len(prefix):
            digits, base = digits[len(prefix) :], its_base
            break
    # Docker reads a number that needs more than 64 bits as a floating-point number. The length is
    # checked first, because Python refuses to convert thousands of digits.
    number = int(digits, base) if len(digits) <= 64 else 2**64
    number *= sign
    return number if -(2**63) <= number < 2**64 else float(number)


def _float(text: str) -> float:
    plain = text.replace("_", "").lower().replace(".inf", "inf").replace(".nan", "nan")
    try:
        return float(plain)
    except ValueError:
        return math.inf


def go_text(value: Scalar) -> str:
    """Formats a YAML scalar as Go does, which is how Docker writes it into a label or variable."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return "true" if value else "false"
    if not isinstance(value, float):
        return str(value)
    if math.isnan(value):
        return "NaN"
    if math.isinf(value):
        return "+Inf" if value > 0 else "-Inf"
    shortest = Decimal(repr(value)).normalize()
    power = shortest.adjusted()
    if not value or -4 <= power < 6:
        return f"{shortest:f}"
    digits = "".join(map(str, shortest.as_tuple().digits))
    mantissa = digits[0] + ("." + digits[1:] if digits[1:] else "")
    return f"{'-' if value < 0 else ''}{mantissa}e{'-' if power < 0 else '+'}{abs(power):02d}"
