"""Formats commands for messages: `make up` in cloudlet's git checkout, else `cloudlet up`."""

import os
import re
import shlex
from typing import Final

from components.run import shared

from .folder import is_checkout, lab_folder
from .own_program import is_own_program
from .selection import DEFAULT_STACK as DEFAULT_STACK  # noqa: PLC0414  most modules take it here
from .selection import default_lab, selected_lab, undecided
from .stack_settings import LAB as LAB  # noqa: PLC0414  most modules take it here

# These commands need no existing lab.
_WITHOUT_LAB: Final = ("init", "new-lab", "ready", "clean", "use")
# Make variables that are positional arguments of `cloudlet`, except in the listed commands. All
# other variables are options of the same name.
_ARGUMENTS: Final = {
    "app": (),
    "file": ("backup", "report"),
    "from": (),
    "name": ("add",),
    "phone": ("restore", "drill", "cp", "run"),
    "port": (),
    "service": ("update",),
    "to": (),
    "volume": (),
    "word": (),
}
_PLACEHOLDER: Final = re.compile(r"<(database|file|folder|lab|phone)>|…")
# As in `shlex.quote`, but with the letters of all alphabets.
_SAFE_IN_SHELL: Final = re.compile(r"[\w@%+=:,./-]*")
# The settings that `cloudlet secret` sets by name. Any other name is a key under `secrets`.
SECRET_SETTINGS = (
    *("password", "wifiPassword", "backupPassword", "certificate", "authority", "dnsToken"),
)


class _RunningLab:
    name = ""


def name_lab(lab: str) -> None:
    """Makes hints name this lab in an own program, whose plain `pulumi` does not set ``LAB``."""
    shared(_RunningLab).name = lab if is_own_program() else ""


def hint(words: str, *, stack: str | None = None, cmd: str = "", **variables: str | bool) -> str:
    """Returns a command line that the user can type in the lab's folder.

    ``hint("adopt", phone="phone-1", stack="school")`` is ``make adopt PHONE=phone-1 STACK=school``
    in a checkout and ``cloudlet adopt phone-1 --stack school`` elsewhere. `variables` are the
    command's options, named like the make variables but in lower case; a flag is `True`. `cmd` is a
    shell command to run on a phone. `stack` defaults to the lab of the running command.
    """
    if stack is None:
        stack = "" if words in _WITHOUT_LAB else os.environ.get(LAB, shared(_RunningLab).name)
    # Only the lab dev may be omitted, so that a hint stays right in a different shell. STACK=dev in
    # the environment does not count, because make exports its command line's variables.
    is_implied = (
        stack == DEFAULT_STACK and default_lab() == stack and not (selected_lab() or undecided())
    )
    given = {**variables, "stack": "" if is_implied else stack}
    answers = [option_hint(name, value, words) for name, value in given.items() if value]
    if words != "init" and is_checkout(lab_folder()):
        # A shell evaluates the output of `env`, and without -s, make would also print the recipe.
        words = "-s env" if words == "env" else words
        return " ".join(["make", words, *answers, *([f"CMD={shlex.quote(cmd)}"] if cmd else [])])
    return " ".join(["cloudlet", words, *answers, *(["--", cmd] if cmd else [])])


def option_hint(name: str, value: str | bool = True, command: str = "") -> str:
    """Formats a command option: ``YES=1`` in cloudlet's git checkout, and ``--yes`` elsewhere."""
    # `from` is a keyword of Python.
    name = name.removesuffix("_")
    text = _quoted(value) if isinstance(value, str) else "1"
    if command != "init" and is_checkout(lab_folder()):
        return f"{name.upper()}={text}"
    if name in _ARGUMENTS and command not in _ARGUMENTS[name]:
        return text
    if name in ("get", "set"):
        return f"{name} {text}"
    option = "--cable" if name == "usb" else f"--{name.replace('_', '-')}"
    return option if value is True else f"{option} {text}"


def copy_hint(source: str, target: str) -> str:
    """Returns the command that copies files into or out of a volume."""
    return hint("cp", from_=source, to=target)


def set_secret(key: str) -> str:
    """Returns the command that prompts for a secret, and encrypts it into the lab's config file."""
    name = key.removeprefix("cloudlet:").replace('["', ".").replace('"]', "")
    # Without its prefix, a secret called `password` would mean the phones' password.
    if name.removeprefix("secrets.") not in SECRET_SETTINGS:
        name = name.removeprefix("secrets.")
    return hint("secret", set=name, stack=os.environ.get(LAB, "<lab>"))


def _quoted(value: str) -> str:
    """Quotes a value for the shell if necessary. A placeholder needs no quotes, because the reader
    replaces it, and a leading ``~/`` is meant for the shell."""
    literal = _PLACEHOLDER.sub("", value.removeprefix("~/"))
    return value if _SAFE_IN_SHELL.fullmatch(literal) else shlex.quote(value)


def simulator_hint(words: str, *, name: str = DEFAULT_STACK) -> str:
    """Returns a command line of the phone simulator, for a message."""
    program = ".venv/bin/python -m cloudlet" if is_checkout(lab_folder()) else "cloudlet"
    return f"{program} lab {'' if name == DEFAULT_STACK else f'--name {name} '}{words}"
