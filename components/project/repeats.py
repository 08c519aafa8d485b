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
        own = _parse(line, (stacks or {}).get(line, ""))
        if kind := next((it for it in kinds if _is_like(own, it[0])), None):
            kind.append(own)
        else:
            kinds.append([own])
    return [_format(*it) for it in kinds]


def _parse(line: str, stack: str) -> _Warning:
    if not (found := _LINE.fullmatch(line)):
        return _Warning(line=line, owner=line)
    return _Warning(
        line=line,
        owner=stack or found["source"],
        source=found["source"],
        key=found["key"] or "",
        words=tuple(_WORD.findall(found["text"])),
    )


def _is_like(one: _Warning, first: _Warning) -> bool:
    if (one.owner, len(one.words)) != (first.owner, len(first.words)):
        return False
    return len(_differences(one, first)) <= _MOST_DIFFERENT * len(one.words)


def _differences(one: _Warning, first: _Warning) -> tuple[str, ...]:
    pairs = (
        (own.split(", "), other.split(", "))
        for own, other in zip(one.words, first.words, strict=True)
        if own != other
    )
    # The word after a clause's comma is no part of a list.
    words = (own[:-1] if own[1:] and own[-1] == other[-1] else own for own, other in pairs)
    return tuple(dict.fromkeys(_bare(", ".join(it)) for it in words))


def _bare(word: str) -> str:
    return word.strip("();`" if word.count("`") == 1 else "();").removesuffix(".")


def _format(first: _Warning, *others: _Warning) -> str:
    places: dict[str, list[str]] = {}
    for it in others:
        place = it.key if it.source == first.source else f"{it.source}: {it.key}"
        places.setdefault(", ".join(_differences(it, first)), []).append(place)
    listed = (
        f"{', '.join(keys)} ({words})" if any(keys) and words else words or ", ".join(keys)
        for words, keys in places.items()
    )
    return f"{first.line}. Likewise: {'; '.join(listed)}" if others else first.line
