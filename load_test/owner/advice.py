"""Reads cloudlet's messages as an owner does, and follows their advice. No input or output."""

import re
import shlex
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple, Protocol

Words = tuple[str, ...]
UP: Words = ("up",)
# Ways on that are no command. Phones' names may follow the first word.
SWITCH_ON, PUT_BACK, WAIT = "switch-on", "put-back", "wait"
# In the place of a value that the message leaves to the owner.
ANY = "…"

# The commands that may mend a lab, with the variables of make that are their arguments.
_MENDING = {
    "up": (),
    "refresh": (),
    "take-over": (),
    "failover": ("APP",),
    "move": ("VOLUME", "PHONE"),
    "restore": ("FILE",),
    "recover": ("PHONE",),
    "adopt": ("PHONE",),
    "drill-reboot": ("PHONE",),
    "restart": ("SERVICE",),
    "update": ("APP",),
}
_FLAGS = ("NO_COPY", "YES", "LIST", "UNDO", "IMAGES")
# "Undo this change" is left out, because the owner wants the change.
_WAYS = re.compile(
    r"`(?P<command>[^`]+)`"
    r"|(?P<on>\bswitch(?: [\w,-]+){1,5} on\b|\bstart (?:the|its other) (?:managers|phone)"
    r"|\bcheck that the phone is on)"
    r"|(?P<back>\bput \S+ back\b)"
    r"|(?P<wait>\btry again in)",
    re.IGNORECASE,
)
# A command after these words is no way by itself, because it needs an edit of the lab's file first.
_BEFORE_SECOND_STEP = re.compile(
    r"\btake (?:this phone|the phone|\S+) out of|\bfile; then\b|\bfirst remove\b", re.IGNORECASE
)
_AFTER_RETURN = re.compile(r"\bwhen (?:it|the phone|\S+) (?:is back|answers again)", re.IGNORECASE)
_IF_IT_LASTS = re.compile(r"\bif this (?:lasts|does not change)|\bunless \S+ takes over")
_SECONDS = {"s": 1, "min": 60, "h": 3600, "days": 86400}
_TRIES = {WAIT: 4}
_USUAL_TRIES = 2
# A command that fails after so long has waited by itself, and so gets one more try only.
_SLOW_SECONDS = 40


class RoundError(Exception):
    """The round has failed; the text says why."""


class Way(NamedTuple):
    """A way on, and the line that names it. ``later``: only for a problem that lasts."""

    words: Words
    line: str = ""
    later: bool = False


class Said(NamedTuple):
    """A command that has ended; ``text`` is what it printed after its last question."""

    ok: bool
    text: str
    seconds: float = 0


class Follower(Protocol):
    """What :func:`follow` needs of an owner."""

    def do(self, words: Words) -> Said: ...

    def resolve(self, way: Way) -> Words | None:
        """The way with real values; None if the owner cannot take it now."""

    def is_excused(self, text: str, *, advised: bool) -> bool:
        """Whether a fault that still lasts explains this failure."""
        ...


def ways(text: str) -> list[Way]:
    """The ways on that a message names, in its order."""
    return [
        Way(words, line, bool(_IF_IT_LASTS.search(sentence)))
        for line in text.splitlines()
        for sentence in re.split(r"(?<=\.) +", line)
        for words in _ways_of(sentence)
    ]


def _ways_of(sentence: str) -> Iterator[Words]:
    if _AFTER_RETURN.search(sentence):
        yield (SWITCH_ON,)
        return
    for found in _WAYS.finditer(_BEFORE_SECOND_STEP.split(sentence)[0]):
        if not found["command"]:
            yield ({"on": SWITCH_ON, "back": PUT_BACK, "wait": WAIT}[str(found.lastgroup)],)
        elif words := command(found["command"]):
            yield words


def command(line: str) -> Words:
    """The words for `cloudlet`, without the lab's name and without an answer to its question.
    Empty for a line that mends nothing, such as `make status`."""
    try:
        program, *words = shlex.split(re.sub(r"<[\w -]+>", ANY, line))
    except ValueError:
        return ()
    if [program, *words[:2]] == ["docker", "node", "rm"]:
        return ("shell", ANY, "--", program, *words)
    if program not in ("make", "cloudlet") or not words or words[0] not in _MENDING:
        return ()
    if program == "make":
        words = _from_make(words)
    if "--stack" in words:
        del words[words.index("--stack") : words.index("--stack") + 2]
    return () if "--list" in words else tuple(word for word in words if word != "--yes")


def _from_make(given: list[str]) -> list[str]:
    variables = dict(word.split("=", 1) for word in given if "=" in word)
    words = [word for word in given if "=" not in word]
    words += [variables.pop(name) for name in _MENDING[words[0]] if name in variables]
    for name, value in variables.items():
        option = "--cable" if name == "USB" else f"--{name.lower().replace('_', '-')}"
        words += [option] if name in _FLAGS else [option, value]
    return words


def failure_of(text: str) -> str:
    """The output from Pulumi's first error on, because the warnings before it have advice, too."""
    found = re.search(r"^\s*error: ", text, re.MULTILINE)
    return text[found.start() :] if found else text


def stated_age(question: str) -> int | None:
    """The most seconds that an age in the question may mean: "2 min" is rounded down."""
    found = re.findall(r"\b(\d+) (s|min|h|days) (?:ago|old)\b", question)
    return max(((int(count) + 1) * _SECONDS[unit] for count, unit in found), default=None)


def count_try(tries: Counter[Words], words: Words) -> None:
    """Raises RoundError if the owner has taken this way too often."""
    tries[words] += 1
    if tries[words] > _TRIES.get(words[0], _USUAL_TRIES):
        taken = ", ".join(f"`{' '.join(it)}`" for it in tries)
        raise RoundError(f"the advice goes round in a circle: {taken}")


def follow(goal: Words, owner: Follower, *, advised: bool = False) -> bool:
    """Runs ``goal``, and takes the first possible way of each failure until ``goal`` succeeds.
    ``advised``: cloudlet has named ``goal`` itself. Returns False if it must wait for a phone.

    Raises:
        RoundError: a failure names no new way on, or the ways go round in a circle.
    """
    tries, last, said = Counter[Words](), goal, owner.do(goal)
    while not (said.ok and last == goal):
        if said.ok:
            if goal != UP and _asks_for_up(last, said) and not follow(UP, owner, advised=True):
                return False
            last = goal
        else:
            text = failure_of(said.text)
            possible = [words for words in map(owner.resolve, ways(text)) if words]
            is_advice = advised or last != goal
            if tries[(WAIT,)] and said.seconds > _SLOW_SECONDS:
                tries[(WAIT,)] = _TRIES[WAIT]
            if new := [words for words in possible if words != last]:
                last = new[0]
            elif owner.is_excused(text, advised=is_advice):
                return False
            elif not possible:
                # An owner retries a command of their own, because the phones may still be busy.
                if is_advice or tries[(WAIT,)] >= _TRIES[WAIT]:
                    raise RoundError(f"`{' '.join(last)}` fails, and names no way on:\n{text}")
                last = (WAIT,)
            try:
                count_try(tries, last)
            except RoundError as error:
                raise RoundError(f"{error}; the last message:\n{text}") from None
        said = owner.do(last)
    return True


def _asks_for_up(words: Words, said: Said) -> bool:
    is_named = words[0] in ("adopt", "recover", "restore", "move") and any(
        way.words == UP for way in ways(said.text)
    )
    return is_named or "--no-copy" in words
