"""Parses the next steps in cloudlet's messages, and follows them as a user would. No I/O."""

import re
import shlex
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple, Protocol

from cloudlet.make.targets import TARGETS, MakeCall

Words = tuple[str, ...]
UP: Words = ("up",)
# Next steps that are not commands. Phones' names may follow the first word.
SWITCH_ON, PUT_BACK, WAIT = "switch-on", "put-back", "wait"
# The placeholder for a value that the owner must choose.
ANY = "…"

# The commands that may repair a lab.
_REPAIRING = (
    *("up", "refresh", "take-over", "failover", "move", "restore", "recover", "adopt"),
    *("drill-reboot", "restart", "update"),
)
# "Undo this change" is left out, because the owner wants the change.
_NEXT_STEPS = re.compile(
    r"`(?P<command>[^`]+)`"
    r"|(?P<on>\bswitch(?: [\w,-]+){1,5} on\b|\bstart (?:the|its other) (?:managers|phone)"
    r"|\bcheck that the phone is on)"
    r"|(?P<back>\bput \S+ back\b)"
    r"|(?P<wait>\btry again in)",
    re.IGNORECASE,
)
# A command after these words is skipped, because it needs an edit of the lab's config file first.
_BEFORE_SECOND_STEP = re.compile(
    r"\btake (?:this phone|the phone|\S+) out of|\bremove it from\b|\bfile; then\b"
    r"|\bfirst remove\b",
    re.IGNORECASE,
)
_AFTER_RETURN = re.compile(r"\bwhen (?:it|the phone|\S+) (?:is back|answers again)", re.IGNORECASE)
_IF_IT_LASTS = re.compile(r"\bif this (?:lasts|does not change)|\bunless \S+ takes over")
_SECONDS = {"s": 1, "min": 60, "h": 3600, "days": 86400}
_TRIES = {WAIT: 4}
_USUAL_TRIES = 2
# A command that fails after this long has already waited, so it gets only one more try.
_SLOW_SECONDS = 40


class RoundError(Exception):
    """A round of the fault test has failed; the message has the reason."""


class NextStep(NamedTuple):
    """A command that a message suggests. ``later`` is true if it is only for a lasting problem."""

    words: Words
    line: str = ""
    later: bool = False


class CommandReply(NamedTuple):
    """The result of a command; ``text`` is its output after its last confirmation prompt."""

    ok: bool
    text: str
    seconds: float = 0


class Follower(Protocol):
    """The methods of the simulated user that :func:`follow` needs."""

    def do(self, words: Words) -> CommandReply: ...

    def resolve(self, step: NextStep) -> Words | None:
        """Fills in a suggested command's placeholders; None if it cannot be run now."""

    def is_excused(self, text: str, *, advised: bool) -> bool:
        """Returns whether a currently injected fault explains a command's error ``text``."""
        ...


def next_steps(text: str) -> list[NextStep]:
    """Returns the commands that a message of cloudlet suggests as next steps, in order."""
    return [
        NextStep(words, line, bool(_IF_IT_LASTS.search(sentence)))
        for line in text.splitlines()
        for sentence in re.split(r"(?<=\.) +", line)
        for words in _steps_of(sentence)
    ]


def _steps_of(sentence: str) -> Iterator[Words]:
    if _AFTER_RETURN.search(sentence):
        yield (SWITCH_ON,)
        return
    for match in _NEXT_STEPS.finditer(_BEFORE_SECOND_STEP.split(sentence)[0]):
        if not match["command"]:
            yield ({"on": SWITCH_ON, "back": PUT_BACK, "wait": WAIT}[str(match.lastgroup)],)
        elif words := command(match["command"]):
            yield words


def command(line: str) -> Words:
    """Converts an advised command line to arguments of `cloudlet`, without --stack and --yes.
    Returns an empty tuple for a command that repairs nothing, such as `make status`."""
    try:
        program, *words = shlex.split(re.sub(r"<[\w -]+>", ANY, line))
    except ValueError:
        return ()
    if [program, *words[:2]] == ["docker", "node", "rm"]:
        return ("shell", ANY, "--", program, *words)
    if program not in ("make", "cloudlet") or not words or words[0] not in _REPAIRING:
        return ()
    if program == "make":
        words = _from_make(words)
    if "--stack" in words:
        del words[words.index("--stack") : words.index("--stack") + 2]
    return () if "--list" in words else tuple(word for word in words if word != "--yes")


def _from_make(given: list[str]) -> list[str]:
    variables = dict(word.split("=", 1) for word in given if "=" in word)
    goals = [word for word in given if "=" not in word]
    make = MakeCall({**variables, "FROM_MAKE_VARIABLES": " ".join(variables)})
    return goals + [
        word
        for variable in TARGETS.get(goals[-1], ())
        for word in variable.words(make)
        # FILE is also the first argument of `restore`.
        if word and (goals[-1], word) != ("restore", "--file")
    ]


def failure_of(text: str) -> str:
    """Returns a command's output from Pulumi's first error on, without earlier warnings."""
    match = re.search(r"^\s*error: ", text, re.MULTILINE)
    return text[match.start() :] if match else text


def stated_age(question: str) -> int | None:
    """Returns an upper bound in seconds for the data's age in a prompt: 180 for "2 min ago"."""
    ages = re.findall(r"\b(\d+) (s|min|h|days) (?:ago|old)\b", question)
    return max(((int(count) + 1) * _SECONDS[unit] for count, unit in ages), default=None)


def count_try(tries: Counter[Words], words: Words) -> None:
    """Counts one attempt of a suggested command; raises RoundError after too many attempts."""
    tries[words] += 1
    if tries[words] > _TRIES.get(words[0], _USUAL_TRIES):
        taken = ", ".join(f"`{' '.join(tried)}`" for tried in tries)
        raise RoundError(f"the advice loops: {taken}")


def follow(goal: Words, owner: Follower, *, advised: bool = False) -> bool:
    """Runs the command ``goal`` until it succeeds, following the advice in each error message.

    ``advised`` means that cloudlet suggested ``goal``. Returns False if a faulty phone blocks it.

    Raises:
        RoundError: a failure names no new next step, or the advice loops.
    """
    tries, last, result = Counter[Words](), goal, owner.do(goal)
    while not (result.ok and last == goal):
        if result.ok:
            if goal != UP and _asks_for_up(last, result) and not follow(UP, owner, advised=True):
                return False
            last = goal
        else:
            text = failure_of(result.text)
            possible = [words for words in map(owner.resolve, next_steps(text)) if words]
            is_advice = advised or last != goal
            if tries[(WAIT,)] and result.seconds > _SLOW_SECONDS:
                tries[(WAIT,)] = _TRIES[WAIT]
            if new := [words for words in possible if words != last]:
                last = new[0]
            elif owner.is_excused(text, advised=is_advice):
                return False
            elif not possible:
                # The phones may still be busy, so retry a command that was not advised.
                if is_advice or tries[(WAIT,)] >= _TRIES[WAIT]:
                    raise RoundError(f"`{' '.join(last)}` fails, and names no next step:\n{text}")
                last = (WAIT,)
            try:
                count_try(tries, last)
            except RoundError as error:
                raise RoundError(f"{error}; the last message:\n{text}") from None
        result = owner.do(last)
    return True


def _asks_for_up(words: Words, result: CommandReply) -> bool:
    is_named = words[0] in ("adopt", "recover", "restore", "move") and any(
        step.words == UP for step in next_steps(result.text)
    )
    return is_named or "--no-copy" in words
