"""Typed access to the values of a compose file, with each value's path for error messages.

Each accessor reports an invalid value and returns a harmless default, so one run finds all errors.
"""

import re
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass

from components.base.yaml_mistakes import glued_key
from components.project.program_terms import lab_source

from .checks.misplaced_keys import suggested_paths
from .report import Report, join
from .spelling import misspelt, nearest
from .substitution import Text, not_set
from .yaml_blanks import ODD_BLANK, has_odd_blank
from .yaml_text import Value, go_text

# A message does not list more keys than this.
_MAX_LISTED_KEYS = 12
_MAX_SHOWN_LENGTH = 80
# Two words that differ by one letter are at least this alike.
_ONE_LETTER = 0.88
# This word looks like a typo of `ulimits`, but it is the key deploy.resources.limits.
_NOT_A_TYPO = "limits"


@dataclass(frozen=True, kw_only=True)
class YamlNode:
    """A value in a compose file, with its ``path``, such as ``services.web.ports[0]``.

    After a merge, a mapping or list may contain nodes from different files.
    """

    value: Value | dict[str, YamlNode] | list[YamlNode]
    path: str
    report: Report

    def problem(self, text: str) -> None:
        """Reports an error at this YAML node. If the value uses an undefined variable, the message
        says so first; otherwise it names the Pulumi config keys that the value comes from."""
        if isinstance(self.value, Text) and self.value.broken:
            return
        if isinstance(self.value, Text) and self.value.unset:
            name = self.value.unset[0]
            what = f". Without it {text.partition(';')[0]}" if self.value else ""
            text = f"{not_set(name)}{what}"
        elif isinstance(self.value, Text) and self.value.keys not in text:
            text = f"{text} (the value comes from {self.value.keys})"
        self.report.problem(self.path, text)

    def warn(self, text: str) -> None:
        self.report.warn(self.path, text)

    def at(self, key: str, value: Value | YamlNode) -> YamlNode:
        return self.below(join(self.path, key), value)

    def below(self, path: str, value: Value | YamlNode) -> YamlNode:
        if isinstance(value, YamlNode):
            return value
        return YamlNode(value=value, path=path, report=self.report)

    @property
    def shown(self) -> str:
        """This YAML node's value and the Pulumi config key that it comes from, for a message. A
        secret is shown uninterpolated: ``"${PASSWORD}" from secrets.PASSWORD``."""
        value = self.value
        if isinstance(value, str):
            text = value.shown if isinstance(value, Text) else value
            source = f" from {value.keys}" if isinstance(value, Text) and value.keys else ""
            cut = "…" if len(text) > _MAX_SHOWN_LENGTH else ""
            return f'"{text[:_MAX_SHOWN_LENGTH]}{cut}"{source}'
        if isinstance(value, dict):
            return "a mapping"
        if isinstance(value, list):
            return "a list"
        return "nothing" if value is None else go_text(value)

    @property
    def bare(self) -> str:
        """This YAML node's string, unquoted, for a message. A secret appears as ``${NAME}``."""
        return self.value.shown if isinstance(self.value, Text) else self.text()

    @property
    def is_list(self) -> bool:
        return isinstance(self.value, list)

    @property
    def is_mapping(self) -> bool:
        return isinstance(self.value, dict)

    @property
    def is_text(self) -> bool:
        return isinstance(self.value, str)

    def entries(self) -> dict[str, YamlNode]:
        """Returns the children of this YAML mapping, with any keys; empty if it is null."""
        if self.value is None:
            return {}
        if not isinstance(self.value, dict):
            written = self.value if isinstance(self.value, str) else ""
            what = ODD_BLANK if has_odd_blank(written) else glued_key(written)
            self.problem(what or f"must be a mapping, not {self.shown}")
            return {}
        return {key: self.at(key, item) for key, item in self.value.items()}

    def fields(
        self,
        known: Collection[str],
        *,
        refused: Mapping[str, str] | None = None,
        ignored: Collection[str] = (),
        optional: Collection[str] = (),
    ) -> Fields:
        """Returns the non-null children of this mapping whose keys are in ``known``.

        A key in ``refused`` is reported with the given message, and one in ``ignored`` in a
        warning. Any other unknown key is an error, unless it starts with ``x-``. For a key in
        ``optional``, an empty string counts as unset.
        """
        fields = Fields()
        for key, node in self.entries().items():
            if key in known:
                if node.value is not None and not (key in optional and node.value == ""):
                    fields[key] = node
            elif key.startswith("x-"):
                continue
            elif refused and key in refused:
                node.report.problem(node.path, refused[key])
            elif key in ignored:
                node.report.ignore(node.path)
            else:
                node.report.problem(node.path, unknown_key(node, key, known))
        return fields

    def items(self) -> list[YamlNode]:
        if not isinstance(self.value, list):
            self.problem(f"must be a list, not {self.shown}{self._dash_advice()}")
            return []
        return [self.below(f"{self.path}[{index}]", item) for index, item in enumerate(self.value)]

    def _dash_advice(self) -> str:
        """YAML reads a list's item without a space after its dash as text."""
        is_glued = self.is_text and re.match(r"-[^\s-]", self.bare)
        return "; write a space after the dash" if is_glued else ""

    def text(self) -> str:
        if isinstance(self.value, str):
            return str(self.value)
        quoted = "" if isinstance(self.value, dict | list) else f'; write "{go_text(self.value)}"'
        self.problem(f"must be text, not {self.shown}{quoted}")
        return ""

    def name(self) -> str:
        text = self.text()
        if self.is_text and not text.strip():
            self.problem("is empty; write a value, or remove this key")
        return text

    def scalar(self) -> str:
        if isinstance(self.value, bool):
            self.problem(f'must be text or a number; write "{go_text(self.value)}" in quotes')
            return ""
        if isinstance(self.value, dict | list):
            self.problem(f"must be text or a number, not {self.shown}")
            return ""
        return go_text(self.value)

    def integer(self, *, minimum: int = 0, maximum: int = 2**31 - 1) -> int:
        value = self.value
        if isinstance(value, str) and value.isascii() and value.removeprefix("-").isdigit():
            value = int(value) if len(value) < 20 else maximum + 1
        if isinstance(value, float) and value.is_integer():
            value = int(value)
        if isinstance(value, bool) or not isinstance(value, int):
            self.problem(
                f"{self.shown} is not a whole number; write one, such as {max(minimum, 1)}"
            )
            return minimum
        if not minimum <= value <= maximum:
            self.problem(
                f"{self.shown} is out of range; write a number from {minimum} to {maximum}"
            )
            return minimum
        return value

    def parsed(self, parse: Callable[[str], int]) -> int:
        try:
            return parse(self.scalar())
        except ValueError as error:
            self.problem(f"{self.shown} is {error}")
            return 0

    def ratio(self) -> float:
        try:
            value = float(self.value) if isinstance(self.value, int | float | str) else -1.0
        except ValueError, OverflowError:
            value = -1.0
        if isinstance(self.value, bool) or not 0 <= value <= 1:
            self.problem(f"{self.shown} is not a fraction; write a number from 0 to 1")
            return 0.0
        return value

    def boolean(self) -> bool:
        value = self.value
        if isinstance(value, str):
            lowered = value.lower()
            value = {
                **dict.fromkeys(("y", "yes", "true", "on"), True),
                **dict.fromkeys(("n", "no", "false", "off"), False),
            }.get(lowered, value)
        if not isinstance(value, bool):
            self.problem(f"{self.shown} is neither true nor false; write true or false")
            return False
        return value

    def choice[Word: str](self, *options: Word) -> Word:
        for option in options:
            if self.value == option:
                return option
        self.problem(f"{self.shown} is unknown; write {one_of(options)}")
        return options[0]

    def texts(self) -> tuple[str, ...]:
        return tuple(item.text() for item in self.items())

    def text_or_texts(self) -> tuple[str, ...]:
        return (self.text(),) if self.is_text else self.texts()

    def written_items(self) -> list[YamlNode]:
        """Returns the items of a list without empty strings, which Docker also skips."""
        return [item for item in self.items() if item.value != ""]

    def pairs(self) -> dict[str, YamlNode]:
        """Returns the children of a mapping or a ``KEY=value`` list. A bare ``KEY`` is null."""
        if not self.is_list:
            if not (self.is_mapping or self.value is None):
                self.problem(f"must be a mapping or a list, not {self.shown}{self._dash_advice()}")
                return {}
            return self.entries()
        pairs: dict[str, YamlNode] = {}
        for item in self.written_items():
            if item.is_mapping:
                advice = "write = instead of the colon and its space"
                if any("=" in key for key in item.entries()):
                    advice = "write the whole item in quotes"
                item.problem(f"must be KEY=value; {advice}")
                continue
            key, equals, value = item.text().partition("=")
            if not key:
                item.problem("must be KEY=value")
                continue
            pairs[key] = item.below(item.path, value if equals else None)
        return pairs

    def string_map(self) -> dict[str, str]:
        """Converts a mapping or a ``KEY=value`` list to a dict of strings. Null becomes ``""``."""
        return {key: node.scalar() for key, node in self.pairs().items()}


class Fields(dict[str, YamlNode]):
    """The entries of a mapping with known keys."""

    def read[Default, T](
        self, key: str, how: Callable[[YamlNode], T], default: Default
    ) -> T | Default:
        return how(self[key]) if key in self else default

    def string_map(self, key: str) -> dict[str, str]:
        return self[key].string_map() if key in self else {}

    def choice[Default, Word: str](
        self, key: str, options: Iterable[Word], default: Default
    ) -> Word | Default:
        return self[key].choice(*options) if key in self else default


def auto_update_place() -> str:
    """Returns where the user writes autoUpdate instead of in a compose file."""
    return f"autoUpdate: true at the stack in {lab_source()}"


def is_auto_update(key: str) -> bool:
    """Returns whether a key spells autoUpdate, which is a setting of the lab."""
    return bool(re.fullmatch("(x-cloudlet-)?auto[-_]?update", key, re.IGNORECASE))


def unknown_key(entry: YamlNode, key: str, known: Collection[str]) -> str:
    """Returns the error message for a key that is not in ``known``, with a suggested fix."""
    sure = nearest(key, known, alike=_ONE_LETTER)
    if sure and key != _NOT_A_TYPO:
        hint = f"write {sure}"
    elif is_auto_update(key):
        hint = f"write {auto_update_place()}"
    elif entry.path == key and entry.is_mapping and {"image", "build"} & entry.entries().keys():
        hint = "services belong under services:"
    elif key in ("timeout", "timezone") and re.fullmatch(r"services\.[^.]+\.\w+", entry.path):
        hint = f"write {one_of([*suggested_paths(entry.path), f'x-cloudlet-schedule.{key}'])}"
    elif key == "role" and re.search(r"\.volumes\[\d+\]\.role$", entry.path):
        hint = "write x-cloudlet-role"
    elif places := suggested_paths(entry.path):
        hint = f"write {one_of(places)}"
    elif near := nearest(key, known):
        hint = f"write {near}"
    elif len(known) > _MAX_LISTED_KEYS:
        hint = "remove it, or correct its name"
    else:
        hint = f"write {one_of(sorted(known))}"
    return f"unknown key; {hint}"


def no_such(kind: str, name: str, known: Iterable[str]) -> str:
    """Returns the error message for a reference to an undefined network, volume or similar."""
    near = misspelt(name, known)
    hint = f"did you mean {near}?" if near else f"write it under the top-level key {kind}s"
    return f"the file has no such {kind}; {hint}"


def one_of(options: Iterable[str]) -> str:
    """Joins the options as ``a, b or c``."""
    *most, last = options
    return f"{', '.join(most)} or {last}" if most else last
