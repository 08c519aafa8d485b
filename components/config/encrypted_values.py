"""Keeps the encrypted values of a lab's config file out of the messages about that file.

Any value may be encrypted, such as a password under a wrong key, and a check may quote any part of
a value. So the checks run a second time with stand-ins, and only their wording is shown.
"""

import json
import pathlib
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import chain
from os.path import normpath
from typing import cast
from urllib.parse import urlsplit

from components.base.redaction import is_distinctive, replace_words
from components.compose.report import one_line
from components.project import stack_settings

from .fields import from_root, quoted
from .keys import SECRET_KEYS, TEXT_KEYS
from .names import Target, is_target
from .paths import portable
from .problems import ConfigProblem, Path

STAND_IN = "<encrypted>"
_WITHHELD = (
    "is not valid, and the reason depends on an encrypted value; if that value is no secret, write "
    "it as plain text to see the reason"
)
Check = Callable[[Mapping[str, str]], Iterable[ConfigProblem]]


class EncryptedValues:
    """The encrypted values among Pulumi's ``values``, apart from the settings that are made for
    secrets, whose checks quote nothing.

    Pulumi says only which top-level keys are ``encrypted`` in some place. The lab's ``file``
    shows these places. Where it does not, all texts under the key count.
    """

    def __init__(
        self, values: Mapping[str, str], encrypted: Collection[str], file: pathlib.Path | None
    ) -> None:
        self._values = values
        self._texts: dict[Path, str] = {}
        keys = (values.keys() & {*encrypted}) - TEXT_KEYS.intersection(SECRET_KEYS)
        written = stack_settings.own_entries(file) if file and keys else {}
        written_by_key = {key.partition(":")[2]: value for key, value in written.items()}
        for key in keys:
            places = {
                path[:-1]
                for path, _ in _texts(written_by_key.get(key), (key,))
                if path[-1] == "secure"
            }
            # The names in a map of secrets are plain, unless the map is encrypted as a whole.
            if key in SECRET_KEYS and (key,) not in places:
                continue
            whole = values[key] if (key,) in places else _decoded(values[key])
            texts = dict(_texts(whole, (key,))) or {(key,): values[key]}
            self._texts |= {path: texts[path] for path in places & texts.keys()} or texts

    def spellings(self, root: pathlib.Path) -> set[str]:
        """Returns the texts to hide in messages that name a valid setting. A stack's variables are
        left to the compose loader, which knows where they are used. Paths are relative to ``root``.
        """
        spellings: set[str] = set()
        # A whole map may be encrypted as JSON. Its keys are names, which the state shows, too.
        inner = (_texts(_decoded(text), path) for path, text in self._texts.items())
        for path, text in chain(self._texts.items(), *inner):
            if path[0] not in SECRET_KEYS and path[:3:2] != ("stacks", "variables"):
                forms = {text, text.rstrip("/"), normpath(text), *_as_path(text, root)}
                spellings |= {*forms, *map(one_line, forms), *_server_of(text)}
            if path[0] == "names":
                spellings.add(Target.of(text).service if is_target(text) else text)
        return set(filter(is_distinctive, spellings))

    def in_problems(self, problems: Iterable[ConfigProblem], check: Check) -> list[ConfigProblem]:
        """Returns the ``problems`` that ``check`` has found, worded without encrypted values."""
        if not self._texts:
            return [*problems]
        safe = {
            (problem.path, _unquoted(problem.text)): problem for problem in check(self._concealed())
        }
        shown = (self._reworded(problem, safe) for problem in problems)
        return [*dict.fromkeys(shown)]

    def _reworded(
        self, problem: ConfigProblem, safe: Mapping[tuple[Path, str], ConfigProblem]
    ) -> ConfigProblem:
        # An encrypted text may be JSON, whose keys are secret, too.
        path = next(
            (prefix for prefix in self._texts if problem.path[: len(prefix)] == prefix),
            problem.path,
        )
        masked = problem.text
        if text := self._texts.get(path):
            masked = masked.replace(quoted(text), STAND_IN)
            masked = replace_words(masked, {text: STAND_IN}) if masked == problem.text else masked
        for wording in (problem.text, masked):
            if same := safe.get((problem.path, _unquoted(wording))):
                return replace(problem, text=same.text)
        return replace(problem, path=path, text=_WITHHELD)

    def _concealed(self) -> dict[str, str]:
        values = dict(self._values)
        for key in {str(path[0]) for path in self._texts}:
            if (key,) in self._texts:
                values[key] = STAND_IN
            else:
                values[key] = json.dumps(self._with_stand_ins(_decoded(values[key]), (key,)))
        return values

    def _with_stand_ins(self, value: object, path: Path) -> object:
        if path in self._texts:
            return STAND_IN
        inner = {
            step: self._with_stand_ins(child, (*path, step)) for step, child in _children(value)
        }
        if isinstance(value, list):
            return [*inner.values()]
        return inner or value


def _decoded(text: str) -> object:
    try:
        value = json.loads(text)
    except ValueError, RecursionError:
        return text
    return cast("object", value) if isinstance(value, dict | list) else text


def _children(value: object) -> Iterable[tuple[str | int, object]]:
    if isinstance(value, dict):
        return cast("dict[str, object]", value).items()
    return enumerate(cast("list[object]", value)) if isinstance(value, list) else ()


def _texts(value: object, path: Path) -> Iterator[tuple[Path, str]]:
    if isinstance(value, str):
        yield path, value
    for step, inner in _children(value):
        yield from _texts(inner, (*path, step))


def _as_path(text: str, root: pathlib.Path) -> set[str]:
    """Returns the forms in which messages name the file, if the text is a path."""
    try:
        file = from_root(root, text)
    except ValueError:
        return set()
    # The project's folder itself is no secret.
    return set() if file == root else {str(file), portable(file, root)}


def _server_of(text: str) -> set[str]:
    """Returns the parts by which messages name the server of a URL."""
    try:
        url = urlsplit(text.removeprefix("s3:"))
    except ValueError:
        return set()
    return {url.netloc, url.hostname or ""}


def _unquoted(text: str) -> str:
    return text.replace("'", "")
