"""Suggests the intended word for a misspelt key or name. It imports no other cloudlet module."""

import re
from collections import Counter
from collections.abc import Iterable
from difflib import get_close_matches

# The similarity after swapping two letters. Different names, such as cloudlet and cloudflare, score
# lower.
TYPING_MISTAKE = 0.8
_NUMBER = re.compile(r"[0-9]+")


def nearest(word: str, known: Iterable[str], *, alike: float = 0.6) -> str:
    """Returns the most similar ``known`` word with a similarity of at least ``alike``, or "".

    Case, ``-`` and ``_`` are ignored: ``host_key`` matches ``hostKey``.
    """
    spelt = {_plain(candidate): candidate for candidate in sorted(known)}
    near = get_close_matches(_plain(word), spelt, n=1, cutoff=alike)
    return spelt[near[0]] if near else ""


def misspelt(name: str, known: Iterable[str]) -> str:
    """Returns the ``known`` name of which ``name`` is probably a typo, or "". Names that differ
    only in a number, such as ``app1`` and ``app2``, are no typos."""
    others = [other for other in known if _NUMBER.sub("", other) != _NUMBER.sub("", name)]
    return nearest(name, others, alike=TYPING_MISTAKE)


def misspelt_variable(name: str, variables: Iterable[str]) -> str:
    """Returns the variable of which ``name`` is probably a typo, or "". Letters may be swapped,
    and one may be added or missing. A different letter is no typo: USER_UID is not USER_GID."""
    letters = Counter(name.upper())

    def is_close(other: str) -> bool:
        others = Counter(other.upper())
        return (letters - others).total() + (others - letters).total() <= 1

    return misspelt(name, filter(is_close, variables))


def _plain(word: str) -> str:
    return word.lower().replace("_", "").replace("-", "")
