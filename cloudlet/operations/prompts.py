"""Asks the user on a terminal: before something that cannot be undone, and for passphrases.

Ctrl-D works like Ctrl-C.
"""

import getpass
import os
import sys
from collections.abc import Callable

from cloudlet.terminal.printing import say
from components.project.hints import option_hint

from .errors import OperationError

PASSPHRASE = "CLOUDLET_BACKUP_PASSPHRASE"


def confirm(question: str, *, yes: bool) -> None:
    """Asks the user to type yes, unless the flag ``yes`` is set.

    Raises:
        OperationError: the user declined, or there is no terminal.
    """
    say(question)
    if yes:
        print(f"Yes ({option_hint('yes')}).", flush=True)
        return
    if not sys.stdin.isatty():
        raise OperationError(
            f"there is no terminal for this question; to answer yes, add {option_hint('yes')}"
        )
    answer = _read(input, "Type yes to continue: ").strip().lower()
    if answer == "y":
        raise OperationError("nothing was done; to continue, type the whole word yes")
    if answer != "yes":
        raise OperationError("nothing was done")


def agrees(offer: str) -> bool:
    """Asks a yes/no question whose default is yes. Returns False without a terminal."""
    return sys.stdin.isatty() and ask_until_valid(lambda: ask(offer, "yes"), _yes_or_no)


def _yes_or_no(answer: str) -> bool:
    if answer.lower() not in ("yes", "y", "no", "n"):
        raise OperationError("Type yes or no.")
    return answer.lower().startswith("y")


def passphrase(purpose: str, *, twice: bool = False) -> str:
    """Returns the backup's passphrase, from the environment or a hidden prompt."""
    return secret(PASSPHRASE, f"{'a' if twice else 'the'} passphrase {purpose}", twice=twice)


def secret(variable: str, what: str, *, twice: bool = False) -> str:
    """Returns the value of an environment variable, or else asks for it with a hidden prompt.

    Raises:
        OperationError: the variable is unset, and there is no terminal or no input.
    """
    given = os.environ.get(variable, "")
    if given:
        return given
    if not sys.stdin.isatty():
        raise OperationError(f"cloudlet needs {what}: set {variable}, or run this on a terminal")
    return typed_secret(what, twice=twice)


def typed_secret(what: str, *, twice: bool = False) -> str:
    """Asks for a secret with a hidden prompt. Raises OperationError for an empty line."""
    while True:
        given = hidden(what)
        if not given:
            raise OperationError(f"you typed nothing for {what}; nothing was done")
        if not twice or _read(getpass.getpass, "Type it again: ") == given:
            return given
        print("You typed two different texts. Try again.", flush=True)


def hidden(what: str) -> str:
    """Reads one line without echo. The line may be empty."""
    return _read(getpass.getpass, f"{what[0].upper()}{what[1:]}: ")


def ask_until_valid[Value](ask: Callable[[], str], read: Callable[[str], Value]) -> Value:
    """Passes an answer to ``read`` and returns the result. On a terminal, asks again if ``read``
    refuses it.

    Raises:
        OperationError: ``read`` refused the answer, and there is no terminal.
    """
    while True:
        answer = ask()
        try:
            return read(answer)
        except OperationError as error:
            if not sys.stdin.isatty():
                raise
            say(error)


def ask(question: str, default: str) -> str:
    """Returns the user's answer, or ``default`` for an empty line or without a terminal."""
    if not sys.stdin.isatty():
        return default
    return _read(input, f"{question} [{default or 'none'}] ").strip() or default


def _read(ask: Callable[[str], str], prompt: str) -> str:
    try:
        return ask(prompt)
    except EOFError, KeyboardInterrupt:
        # The terminal is still on the line of the question.
        print(file=sys.stderr)
        raise KeyboardInterrupt from None
