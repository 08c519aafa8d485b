"""The shell texts that start a user's command in a container, for `run` and `exec`. Does no I/O.

The value of a variable may be a secret, so it is only in texts that travel on standard input.

Swarm keeps no output for a client that attaches late, and never ends a task's input. So process 1
of a one-off container is at first the phone's BusyBox, as the image may have no shell. It waits for
`docker attach`, and then replaces itself with the command.
"""

import re
import shlex
from collections.abc import Mapping, Sequence

# A tmpfs of the one-off container, and the file in it that has the :func:`start_text`.
START_FOLDER = "/.cloudlet/tmp"
START_FILE = f"{START_FOLDER}/start"
_SHELL_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_LONGEST_ENV_LINE = 60_000
_LONGEST_SLEEP = 2**31 - 1


def waiting_text(seconds: int, *, terminal: bool) -> str:
    """Returns the script of process 1. Its variables have names that no service will have."""
    if terminal:
        # `docker attach` sets the terminal's size when it is ready, and before it passes any key.
        wait = (
            "trap cloudlet_attached=yes WINCH; cloudlet_waited=0; "
            f'until [ "$cloudlet_attached" ] || [ $((cloudlet_waited += 1)) -gt {seconds} ]; '
            'do read -r -t 1 cloudlet_line; done; [ "$cloudlet_attached" ]'
        )
    else:
        wait = f'read -r -t {seconds} cloudlet_holder && exec <"/proc/$cloudlet_holder/fd/0"'
    return (
        f"trap 'exit 1' TERM INT QUIT; {wait} && . {START_FILE}; "
        "echo 'the command has not started; run it again' >&2; exit 1"
    )


def start_text(
    busybox: Sequence[str], words: Sequence[str], variables: Mapping[str, str], own: Sequence[str]
) -> str:
    """Returns the script that turns process 1 into the command. ``busybox`` starts BusyBox.
    ``variables`` are added to the container's ``own``, which have the form NAME=VALUE."""
    exported = {name: value for name, value in variables.items() if _SHELL_NAME.fullmatch(name)}
    # A shell may drop an inherited name such as `discovery.type`, and `export` refuses it.
    # BusyBox's `local` takes any name, whereas `env` would have the value on its command line.
    pairs = (*own, *map("=".join, variables.items()))
    others = [
        pair for pair in pairs if "=" in pair and not _SHELL_NAME.fullmatch(pair.split("=")[0])
    ]
    remove, start = shlex.join([*busybox, "rm", START_FILE]), f"exec {shlex.join(words)}"
    if others:
        start = f"with_others() {{ set -a; local {shlex.join(others)}; {start}; }}; with_others"
    return f"{remove}\n{_exports(exported)}{start}\n"


def attach_line(container: str, busybox: Sequence[str], *, terminal: bool) -> list[str]:
    """Returns the phone's command that starts the command, and ends with its exit code."""
    attach = ["docker", "attach", "--sig-proxy=false", container]
    if terminal:
        return attach
    # Only `docker exec` passes the end of the input on. So a second process holds the input, and
    # tells process 1 its id. That line arrives only when `docker attach` is ready.
    hold = f"echo $$; exec {shlex.join(busybox)} sleep {_LONGEST_SLEEP}"
    holder = shlex.join(["docker", "exec", "-i", container, *busybox, "sh", "-c", hold])
    # `docker attach` ends with its input, so it keeps that pipe open, too.
    return ["sh", "-c", f"{holder} 2>/dev/null | {shlex.join(attach)} 4>/proc/self/fd/0"]


def exec_text(arguments: Sequence[str], variables: Mapping[str, str]) -> str:
    """Returns the script that runs `docker exec` with these arguments and variables.

    A variable such as DOCKER_HOST or HOME must not reach Docker's client. So the client's own
    environment gets only the values that no env file can hold.

    Raises:
        ValueError: neither way can pass a variable; the error has its name.
    """
    exported = {name: value for name, value in variables.items() if not _fits_a_line(value)}
    for name in exported:
        if not _SHELL_NAME.fullmatch(name):
            raise ValueError(name)
    lines = "".join(
        f"{name}={value}\n" for name, value in variables.items() if name not in exported
    )
    options = ["--env-file=/proc/self/fd/3", *(f"--env={name}" for name in exported)]
    line = shlex.join(["docker", "exec", *options, *arguments])
    return f"{_exports(exported)}exec {line} 3<<'END'\n{lines}END\n"


def _fits_a_line(value: str) -> bool:
    return not {"\n", "\r"} & {*value} and len(value.encode()) < _LONGEST_ENV_LINE


def _exports(variables: Mapping[str, str]) -> str:
    return "".join(f"export {name}={shlex.quote(value)}\n" for name, value in variables.items())
