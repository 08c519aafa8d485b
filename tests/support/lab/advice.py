"""Does what `status` advises, word for word."""

import re
import shlex
from collections.abc import Callable, Mapping
from typing import Any

from tests.support.lab.daily_stack import STATUS_PAUSE, becomes_well, named, problems
from tests.support.lab.harness import Lab, wait_for


def follow(
    lab: Lab,
    kind: str,
    subject: str,
    words: str = "",
    *,
    by_hand: Mapping[str, Callable[[], object]] | None = None,
    commands: bool = True,
) -> None:
    """Waits for the problem, does what its message says, and waits until the problem is gone.

    ``by_hand`` has the steps that are no commands, by their words in the message. Without
    ``commands``, those of the message are for a different case.
    """
    message = named(lab, kind, subject, words, seconds=240)
    steps = {message.index(text): step for text, step in (by_hand or {}).items()}
    for found in re.finditer("`(.*?)`", message) if commands else ():
        steps[found.start()] = lambda line=found[1]: run(lab, line)
    assert steps, message
    for _, step in sorted(steps.items()):
        step()
    is_gone = wait_for(lambda: (kind, subject) not in problems(lab), 180, pause=STATUS_PAUSE)
    assert is_gone, problems(lab)


def fix(lab: Lab, kind: str, subject: str, words: str = "", **steps: Any) -> None:
    """Follows the advice, which alone must make the whole lab healthy."""
    follow(lab, kind, subject, words, **steps)
    becomes_well(lab)


def run(lab: Lab, line: str) -> None:
    """`make up` itself would start the lab dev, so Pulumi runs without it."""
    match [word for word in shlex.split(line) if word != f"STACK={lab.stack}"]:
        case ["make", "up"]:
            lab.up().ok()
        case ["make", "refresh", "up"]:
            lab.pulumi("refresh", "--yes", "--skip-preview").ok()
            lab.up().ok()
        case ["make", "logs", service]:
            lab.operations("logs", service.partition("=")[2], "--no-follow").ok()
        case ["make", "upgrade", "LIST=1"]:
            lab.operations("upgrade", "--list").ok()
        case ["make", "drill-reboot", phone]:
            lab.operations("drill-reboot", "--yes", phone.partition("=")[2]).ok()
        case ["make", target, *variables]:
            lab.operations(target, *(it.partition("=")[2] for it in variables)).ok()
        case ["docker", *_] as words:
            lab.operations("shell", "phone-1", "--", *words).ok()
        case _:
            raise AssertionError(f"nobody can run `{line}`")
