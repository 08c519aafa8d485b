"""Finds the word that somebody probably meant. Imports nothing of ours."""

import re
from collections.abc import Iterable
from difflib import get_close_matches

# As like as a word with two letters swapped. Names of different things, such as cloudlet and
# cloudflare, differ more.
TYPING_MISTAKE = 0.8
_NUMBER = re.compile(r"[0-9]+")


def nearest(word: str, known: Iterable[str], *, alike: float = 0.6) -> str:
    """The one of ``known`` that is most like ``word``, or an empty text; ``alike`` goes up to 1.

    Capitals, ``-`` and ``_`` do not count: ``host_key`` means ``hostKey``.
    """
    spelt = {_plain(each): each for each in sorted(known)}
    near = get_close_matches(_plain(word), spelt, n=1, cutoff=alike)
    return spelt[near[0]] if near else ""


def misspelt(name: str, known: Iterable[str]) -> str:
    """The one of the ``known`` names that somebody probably meant by ``name``; empty if none.

    Names that differ only in a number, such as ``app1`` and ``app2``, are no mistake.
    """
    others = [each for each in known if _NUMBER.sub("", each) != _NUMBER.sub("", name)]
    return nearest(name, others, alike=TYPING_MISTAKE)


def _plain(word: str) -> str:
    return word.lower().replace("_", "").replace("-", "")
