"""Turns the strings that Pulumi passes to a program into maps, lists and numbers."""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import cast

from .keys import KEYS, NUMBER_KEYS, SECRET_KEYS, TEXT_KEYS
from .problems import ConfigProblem

# Go's format for a time. A date without a time becomes midnight.
_TIME = re.compile(
    r"([0-9]{4}-[0-9]{2}-[0-9]{2}) (?:(00:00:00 \+0000 UTC)|[0-9:.]{8,} [+-][0-9]{4} \S+)"
)


def parse(values: Mapping[str, str]) -> tuple[dict[str, object], list[ConfigProblem]]:
    """Parses Pulumi's config strings. Returns the values by key, and an error for each bad one."""
    raw: dict[str, object] = {}
    problems: list[ConfigProblem] = []
    for key, given in values.items():
        text = _as_utf8(given)
        looks_like_json = text.lstrip()[:1] in ("{", "[")
        if key in TEXT_KEYS:
            if looks_like_json and _is_json_map(text):
                problems.append(ConfigProblem(path=(key,), text="must be text, not a map"))
            else:
                raw[key] = text
        elif not text.strip() and key in KEYS:
            problems.append(
                ConfigProblem(path=(key,), text="is empty; write a value, or remove this setting")
            )
        elif key in NUMBER_KEYS and re.fullmatch(r"-?[0-9]{1,9}", text.strip()):
            raw[key] = int(text)
        elif looks_like_json:
            doubled: list[str] = []
            try:
                raw[key] = _json(text, doubled)
            except ValueError as error:
                why = (
                    error.msg
                    if isinstance(error, json.JSONDecodeError)
                    else "no such number or character"
                )
                problems.append(ConfigProblem(path=(key,), text=f"is not valid JSON: {why}"))
            problems += [
                ConfigProblem(path=(key,), text=f"{name!r} is given twice", invalidates=False)
                for name in doubled
            ]
        else:
            # Pulumi writes true as text.
            raw[key] = {"true": True, "false": False}.get(text, text)
    return raw, problems


def find_dates(value: object, path: tuple[str | int, ...]) -> Iterator[ConfigProblem]:
    """Yields an error for each unquoted date, which Pulumi has rewritten as a Go timestamp."""
    inner: Iterable[tuple[str | int, object]] = ()
    if isinstance(value, dict):
        inner = cast("dict[str, object]", value).items()
    elif isinstance(value, list):
        inner = enumerate(cast("list[object]", value))
    elif isinstance(value, str) and (time := _TIME.fullmatch(value)):
        example = f', as in "{time[1]}"' if time[2] and path[0] not in SECRET_KEYS else ""
        yield ConfigProblem(
            path=path, text=f"is a date in YAML, not text; write it in quotes{example}"
        )
    for step, item in inner:
        yield from find_dates(item, (*path, step))


def _as_utf8(text: str) -> str:
    """Decodes the bytes that Python has escaped in an environment variable, under a locale that is
    not UTF-8."""
    try:
        return text.encode(errors="surrogateescape").decode()
    except UnicodeError:
        return text


def _json(text: str, doubled: list[str]) -> object:
    def unique(pairs: list[tuple[str, object]]) -> dict[str, object]:
        names = [name for name, _ in pairs]
        doubled.extend(sorted({name for name in names if names.count(name) > 1}))
        return dict(pairs)

    value = cast("object", json.loads(text, object_pairs_hook=unique))
    json.dumps(value, ensure_ascii=False).encode()  # fails on an unpaired surrogate
    return value


def _is_json_map(text: str) -> bool:
    try:
        return isinstance(json.loads(text), dict)
    except ValueError:
        return False
