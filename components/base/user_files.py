"""Reads a user's files, and parses YAML, within limits on size, nesting and aliases.

Aliases of aliases make a small file expand to billions of values, and deep nesting overflows the
stack of a parser. No real file comes near the limits.
"""

import errno
import json
from collections.abc import Callable, Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple

import yaml
from yaml.composer import Composer

from .errors import CloudletError
from .yaml_mistakes import explain

MAX_FILE_MIB: Final = 4
MAX_DEPTH: Final = 100
# The functions that walk through folders are recursive, and Python allows 1,000 levels of calls.
MAX_FOLDER_DEPTH: Final = 256
# These two count an anchor's content again for each alias.
MAX_VALUES: Final = 100_000
MAX_TEXT_MIB: Final = 16
_MIB: Final = 1024**2
# PyYAML needs quadratic time for a number in base 60, such as 1:2:3.
_MAX_NUMBER_LENGTH: Final = 1000
_TOO_DEEP: Final = f"nested more than {MAX_DEPTH} deep; use fewer levels"

# PyYAML's type stubs leave most methods of these classes untyped.
_Composer: Any = Composer
# libyaml reads tabs between tokens, as the parser of Docker and Pulumi does. PyYAML's own does not.
_CLoader: Any = yaml.CSafeLoader


class FileTooLargeError(OSError, CloudletError):
    """A file exceeds :data:`MAX_FILE_MIB`. Callers report it like any other unreadable file."""


class YamlError(ValueError, CloudletError):
    """Invalid YAML. The message has the line and the column, but not the file's name."""


class YamlLimitError(YamlError):
    """A YAML document exceeds a limit. The message names the limit."""


def read_bytes(file: Path) -> bytes:
    """Returns the file's content. Raises OSError, also if the file is too large."""
    limit = MAX_FILE_MIB * _MIB
    if file.stat().st_size <= limit:
        with file.open("rb") as stream:
            # A device or a pipe reports no size.
            if len(data := stream.read(limit + 1)) <= limit:
                return data
    reason = f"it exceeds the size limit of {MAX_FILE_MIB} MiB"
    raise FileTooLargeError(errno.EFBIG, reason, str(file))


def check_folder_depth(folder: Path, depth: int) -> None:
    """Raises OSError if a walk has descended too far. ``folder`` is ``depth`` levels below the
    walk's start. The error names the first of these levels."""
    if depth > MAX_FOLDER_DEPTH:
        reason = f"its folders are nested more than {MAX_FOLDER_DEPTH} deep"
        raise OSError(errno.ENAMETOOLONG, reason, str(folder.parents[depth - 2]))


def read_text(file: Path) -> str:
    """Returns the file's text, and replaces bytes that are invalid UTF-8. Raises OSError."""
    return read_bytes(file).decode("utf-8-sig", "replace")


def decoded(data: bytes, errors: str = "strict") -> str:
    """Decodes UTF-8, or the UTF-16 that PowerShell writes, and drops a BOM. Raises
    UnicodeDecodeError."""
    return data.decode(json.detect_encoding(data), errors)


def read_yaml(file: Path) -> Any:
    """Returns the value of a YAML file. Raises OSError or :class:`YamlError`."""
    return load_yaml(read_bytes(file))


def load_yaml(content: str | bytes) -> Any:
    """Returns what PyYAML's safe loader returns. Raises :class:`YamlError`."""
    return _parse(content, LimitedLoader.get_single_data)


def compose_yaml(content: str | bytes) -> yaml.Node | None:
    """Returns the document's node tree, which keeps duplicate keys. Raises :class:`YamlError`."""
    return _parse(content, LimitedLoader.get_single_node)


def check_yaml_syntax(content: bytes) -> None:
    """Checks YAML that is meant for another program, so its aliases and tags are not resolved.

    Raises PyYAML's errors, or :class:`YamlLimitError`.
    """
    parser, depth = _CLoader(content), 0
    with naming_depth_limit():
        while parser.check_event():
            event: Any = parser.get_event()
            mark = event.start_mark
            depth += isinstance(event, yaml.CollectionStartEvent)
            depth -= isinstance(event, yaml.CollectionEndEvent)
            if depth > MAX_DEPTH:
                raise YamlLimitError(position(mark) + _TOO_DEEP)


@contextmanager
def naming_depth_limit() -> Generator[None]:
    """Reports libyaml's own, higher limit like ours. It reads ahead, and so may stop first."""
    try:
        yield
    except yaml.MarkedYAMLError as error:
        if error.problem == "exceeded maximum nesting depth":
            raise YamlLimitError(position(error.problem_mark) + _TOO_DEEP) from None
        raise


def position(mark: yaml.Mark | None) -> str:
    """Returns the prefix of an error message, such as ``line 3, column 1: ``."""
    return f"line {mark.line + 1}, column {mark.column + 1}: " if mark else ""


class _Extent(NamedTuple):
    """The size of an anchored node, which each of its aliases adds to the document."""

    values: int
    characters: int
    levels: int


class LimitedLoader(_Composer, _CLoader):
    """A loader that stops at the first node beyond a limit. It builds the nodes in Python, because
    the C loader's own composer cannot be extended."""

    def __init__(self, content: str | bytes) -> None:
        _CLoader.__init__(self, content)
        _Composer.__init__(self)
        self._extents: dict[str, _Extent] = {}
        self._values = self._characters = self._depth = self._deepest = 0

    def get_all_nodes(self) -> list[yaml.Node]:
        """Returns the root of each document. The limits apply to all of them together."""
        roots: list[yaml.Node] = []
        while self.check_node():
            roots.append(self.get_node())
        return roots

    def compose_node(self, parent: yaml.Node | None, index: object) -> yaml.Node:
        event: Any = self.peek_event()
        if isinstance(event, yaml.AliasEvent):
            return self._compose_alias(parent, index)
        values, characters, deepest = self._values, self._characters, self._deepest
        self._deepest = self._depth
        is_scalar = self.check_event(yaml.ScalarEvent)
        is_plain_key = is_scalar and index is None and parent is not None
        extent = _Extent(0 if is_plain_key else 1, len(event.value) if is_scalar else 0, 0)
        self._count(extent, event.start_mark)
        self._depth += 1
        node: yaml.Node = _Composer.compose_node(self, parent, index)
        self._depth -= 1
        if event.anchor is not None:
            self._extents[event.anchor] = _Extent(
                self._values - values or 1,
                self._characters - characters,
                self._deepest - self._depth,
            )
        self._deepest = max(deepest, self._deepest)
        return node

    def _compose_alias(self, parent: yaml.Node | None, index: object) -> yaml.Node:
        event: Any = self.peek_event()
        node: Any = _Composer.compose_node(self, parent, index)
        if event.anchor not in self._extents:
            raise YamlLimitError(
                f"{position(node.start_mark)}not valid YAML: an anchor contains itself"
            )
        self._count(self._extents[event.anchor], event.start_mark)
        return node

    def _count(self, extent: _Extent, mark: yaml.Mark) -> None:
        self._values += extent.values
        self._characters += extent.characters
        self._deepest = max(self._deepest, self._depth + extent.levels)
        if self._deepest > MAX_DEPTH:
            raise YamlLimitError(position(mark) + _TOO_DEEP)
        if self._values > MAX_VALUES:
            excess = f"{MAX_VALUES} values"
        elif self._characters > MAX_TEXT_MIB * _MIB:
            excess = f"{MAX_TEXT_MIB} MiB of text"
        else:
            return
        raise YamlLimitError(
            f"{position(mark)}more than {excess}, counting what aliases repeat; make the file "
            "smaller"
        )

    def construct_object(self, node: yaml.Node, deep: bool = False) -> object:
        """Reports an invalid scalar as a :class:`YamlError` with a line and column."""
        if node.tag.endswith(":int") and len(node.value) > _MAX_NUMBER_LENGTH:
            raise YamlLimitError(
                f"{position(node.start_mark)}a number of more than {_MAX_NUMBER_LENGTH} "
                "characters; write it in quotes"
            )
        try:
            return _CLoader.construct_object(self, node, deep)
        except YamlError:
            raise
        except ValueError, LookupError, AttributeError, ArithmeticError:
            kind = node.tag.rpartition(":")[2]
            raise YamlError(
                f"{position(node.start_mark)}not a valid {kind}; write it in quotes"
            ) from None


def _parse(content: str | bytes, read: Callable[[LimitedLoader], Any]) -> Any:
    try:
        with naming_depth_limit():
            return read(LimitedLoader(content))
    except yaml.MarkedYAMLError as error:
        text = content if isinstance(content, str) else decoded(content, "replace")
        mark, what = explain(error, text)
        raise YamlError(f"{position(mark)}not valid YAML: {what}") from None
    except yaml.YAMLError, UnicodeError:
        raise YamlError("not valid YAML: it contains characters that YAML forbids") from None
