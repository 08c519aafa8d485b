"""Edits a lab's configuration file as a transaction: all changes are saved, or none."""

import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any, cast

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import NAMESPACE, own_values
from cloudlet.operations.pulumi_cli import PulumiStack
from components import config
from components.compose.spelling import nearest
from components.config.paths import portable
from components.project.selection import is_simulated

from . import public_lab

type Key = tuple[str, ...]
type Value = str | bool | float | list[str]
# Pulumi writes such a string as a number or a boolean.
_TYPED = re.compile(r"[-+]?[0-9]+|true|false")


class LabEdit:
    """Collects changes to the lab's config file in memory until :meth:`save`."""

    def __init__(self, stack: PulumiStack, root: Path) -> None:
        self.stack, self.root = stack, root
        self._text = stack.file.read_bytes() if stack.file.is_file() else b""
        self._read = settings = own_values(stack)
        self._values: dict[str, str] = {key: setting["value"] for key, setting in settings.items()}
        self._encrypted = {key for key, setting in settings.items() if setting["secret"]}
        self._plain: dict[str, str] = {}
        self._secret: dict[str, str] = {}
        self._texts: dict[str, str] = {}
        self._removed: list[str] = []
        self._removed_entries: dict[str, list[str]] = {}

    def lab(self) -> config.LabConfig:
        """Returns the lab's configuration with the pending changes. Raises ConfigError."""
        return config.load(
            self._values, root=self.root, encrypted=self._encrypted, name=self.stack.name
        )

    def get(self, *key: str) -> dict[str, Any]:
        """Returns a copy of the YAML map at this key; empty if absent. Secrets are decrypted."""
        try:
            node: Any = json.loads(self._values[key[0]])
            for part in key[1:]:
                node = node[part]
        except KeyError, TypeError, ValueError:
            return {}
        return cast("dict[str, Any]", node) if isinstance(node, dict) else {}

    def text(self, key: str) -> str:
        """Returns a top-level setting that is text; empty if absent. A secret is decrypted."""
        return self._values.get(key, "")

    def require_stack(self, name: str) -> None:
        """Raises OperationError, with the likely name, if the file has no such stack."""
        if name not in (stacks := self.get("stacks")):
            near = nearest(name, stacks)
            advice = f"did you mean {near}?" if near else f"it has {', '.join(stacks) or 'none'}"
            raise OperationError(f"{self.stack.file.name} has no stack {name}; {advice}")

    def unset(self, key: Key) -> None:
        self._removed.append(_path(key))

    def set(self, key: Key, value: Value) -> None:
        self._put(key, value)
        if isinstance(value, list):
            self._plain |= {f"{_path(key)}[{index}]": item for index, item in enumerate(value)}
        else:
            self._plain[_path(key)] = value if isinstance(value, str) else json.dumps(value)

    def extend(self, key: Key, items: Sequence[str]) -> None:
        """Appends to a list. Its present items are not written again, as they may be encrypted."""
        present: list[str] = self.get(*key[:-1]).get(key[-1]) or []
        self._put(key, [*present, *items])
        numbered = enumerate(items, len(present))
        self._plain |= {f"{_path(key)}[{index}]": item for index, item in numbered}

    def set_exactly(self, key: Key, value: Value) -> None:
        """Sets a value like :meth:`set`, but a string such as ``8080`` stays a string."""
        if isinstance(value, str) and _TYPED.fullmatch(value):
            self._put(key, value)
            self._texts[_path(key)] = value
        else:
            self.set(key, value)

    def set_secret(self, key: Key, value: str, *, is_exact: bool = False) -> None:
        """Sets an encrypted value. Pulumi strips one trailing newline, unless ``is_exact``.
        Raises OperationError for an application's password that a real lab would not protect."""
        if key[0] in ("stackSecrets", "namePasswords") and not is_simulated(self.stack.name):
            public_lab.refuse_real_secret(self.stack, ".".join(key))
        self._put(key, value)
        self._encrypted.add(key[0])
        self._secret[_path(key)] = value + "\n" * (is_exact and value.endswith("\n"))

    def expand(self, key: Key, inner: str) -> None:
        """Turns a setting's short YAML form ``key: text`` into ``key: {inner: text}``."""
        if isinstance(text := self.get(*key[:-1])[key[-1]], str):
            if self._plain.pop(_path(key), None) is None:
                self._removed.append(_path(key))
            self._put(key, {})
            self.set((*key, inner), text)

    def written_paths(self, paths: Sequence[Path]) -> str | list[str]:
        """Formats the paths as the value of the config key ``stacks.NAME.compose``."""
        written = [portable(path, self.root) for path in paths]
        written = [f"./{path}" if _TYPED.fullmatch(path) else path for path in written]
        return written[0] if len(written) == 1 else written

    def removed(self, key: str) -> list[str]:
        """Returns the entries that :meth:`save` will remove from the map at config key ``key``."""
        return self._removed_entries.get(key, [])

    def remove(self, key: str, entries: list[str]) -> None:
        self._removed_entries[key] = entries
        if entries and self.get(key).keys() == {*entries}:
            self._removed.append(_path((key,)))
        else:
            self._removed += [_path((key, entry)) for entry in entries]

    def save(self) -> None:
        """Writes the changes as one. Raises OperationError if another command came first."""
        with self.stack.changing():
            self._refuse_outdated()
            for path, value in self._secret.items():
                self.stack.set_secret(path, value)
            for path, value in self._texts.items():
                self.stack.set_text(path, value)
            for path in self._removed:
                self.stack.unset(path)
            if self._plain:
                self.stack.set_all(self._plain)
        self._text = self.stack.file.read_bytes()

    def _refuse_outdated(self) -> None:
        if self.stack.file.read_bytes() == self._text:
            return
        now = own_values(self.stack)
        for path in (*self._secret, *self._texts, *self._removed, *self._plain):
            key = path.removeprefix(NAMESPACE).partition("[")[0]
            if now.get(key) != self._read.get(key):
                raise OperationError(
                    f"{self.stack.file.name}: {key} has changed while this command ran; run the "
                    "command again"
                )

    def _put(self, key: Key, value: object) -> None:
        inner = whole = self.get(key[0])
        for depth, part in enumerate(key[1:-1], 2):
            if not isinstance(inner.setdefault(part, {}), dict):
                raise OperationError(
                    f"{self.stack.file.name}: {'.'.join(key[:depth])}: must be a mapping; write "
                    "its settings as {key: value}"
                )
            inner = inner[part]
        inner[key[-1]] = value
        self._values[key[0]] = json.dumps(whole)


def _path(key: Key) -> str:
    return NAMESPACE + key[0] + "".join(f'["{part}"]' for part in key[1:])
