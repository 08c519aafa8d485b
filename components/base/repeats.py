"""Merges warnings of one kind into one line that names all their places. Does no I/O."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

_LINE = re.compile(r"(?P<source>.+?): (?:(?P<key>\S+): )?(?P<text>.+)")
# A list, as in `a, b, c`, counts as one word, because its length varies. So does a command, which
# users must be able to copy.
_WORD = re.compile(r"(?:\S+, )*(?:`(?:make|cloudlet|sudo) [^`]*`|\S+)")
# Warnings of one kind differ only in names and values, which are at most this share of the words.
_MOST_DIFFERENT = 0.25


@dataclass(frozen=True, kw_only=True)
class _Warning:
    line: str
    owner: str
    source: str = ""
    key: str = ""
    words: tuple[str, ...] = ()


def merged(lines: Iterable[str], stacks: Mapping[str, str] | None = None) -> list[str]:
    """Returns the first warning of each kind and stack, followed by the others' keys and the words
    in which they differ. ``stacks`` has the stack of each line that begins with a file's name."""
    kinds: list[list[_Warning]] = []
    for line in dict.fromkeys(lines):
        warning = _parse(line, (stacks or {}).get(line, ""))
        if kind := next((seen for seen in kinds if _is_like(warning, seen[0])), None):
            kind.append(warning)
        else:
            kinds.append([warning])
    return [_format(*kind) for kind in kinds]


def _parse(line: str, stack: str) -> _Warning:
    if not (match := _LINE.fullmatch(line)):
        return _Warning(line=line, owner=line)
    return _Warning(
        line=line,
        owner=stack or match["source"],
        source=match["source"],
        key=match["key"] or "",
        words=tuple(_WORD.findall(match["text"])),
    )


def _is_like(one: _Warning, first: _Warning) -> bool:
    if (one.owner, len(one.words)) != (first.owner, len(first.words)):
        return False
    return len(_differences(one, first)) <= _MOST_DIFFERENT * len(one.words)


def _differences(one: _Warning, first: _Warning) -> tuple[str, ...]:
    pairs = (
        (word.split(", "), other.split(", "))
        for word, other in zip(one.words, first.words, strict=True)
        if word != other
    )
    # The word after a clause's comma is no part of a list.
    words = (
        names[:-1] if names[1:] and names[-1] == other[-1] else names for names, other in pairs
    )
    return tuple(dict.fromkeys(_bare(", ".join(names)) for names in words))


def _bare(word: str) -> str:
    return word.strip("();`" if word.count("`") == 1 else "();").removesuffix(".")


def _format(first: _Warning, *others: _Warning) -> str:
    places: dict[str, list[str]] = {}
    for other in others:
        place = other.key if other.source == first.source else f"{other.source}: {other.key}"
        places.setdefault(", ".join(_differences(other, first)), []).append(place)
    listed = (
        f"{', '.join(keys)} ({words})" if any(keys) and words else words or ", ".join(keys)
        for words, keys in places.items()
    )
    return f"{first.line}. Likewise: {'; '.join(listed)}" if others else first.line
