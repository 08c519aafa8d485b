"""Pulumi for a lab: ``python -m toolchain ensure | env | go | pulumi -- ...``."""

from __future__ import annotations

import argparse
import os
import shlex
import sys
from collections.abc import Sequence

from cloudlet.toolchain import ensure, golang, plugins, run
from cloudlet.toolchain.environment import difference
from cloudlet.toolchain.errors import ToolchainError
from cloudlet.toolchain.exit_codes import exit_code
from cloudlet.toolchain.layout import here
from cloudlet.toolchain.progress import say
from cloudlet.toolchain.project import DEFAULT_STACK

# toolchain/bootstrap.sh then installs it.
NO_SSH = 3


def main(arguments: Sequence[str]) -> int:
    """Runs one command; returns the exit code."""
    parser = argparse.ArgumentParser(prog="python -m toolchain", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("ensure", help="install Pulumi and its plugins if needed")
    env = commands.add_parser("env", help="print shell lines for using pulumi by hand")
    env.add_argument("--stack", default=DEFAULT_STACK, help="which lab (default: dev)")
    commands.add_parser("go", help="print a Go compiler that is new enough; install it if needed")
    pulumi = commands.add_parser("pulumi", help="run pulumi; continue after an interrupted run")
    pulumi.add_argument("arguments", nargs=argparse.REMAINDER, metavar="-- ARGUMENTS")
    chosen = parser.parse_args(arguments)
    return exit_code(lambda: _run(chosen), ToolchainError, prefix="toolchain: ")


def _run(chosen: argparse.Namespace) -> int:
    layout = here()
    if chosen.command == "ensure":
        try:
            ensure.ensure(layout)
        except ensure.NoSshError as error:
            say(str(error))
            return NO_SSH
    elif chosen.command == "go":
        print(golang.compiler(layout, os.environ))
    elif chosen.command == "env":
        plugins.renew_launchers(layout)
        for name, value in difference(layout, os.environ, stack=chosen.stack).items():
            print(f"export {name}={shlex.quote(value)}")
    else:
        plugins.renew_launchers(layout)
        rest = chosen.arguments
        run.pulumi(layout, rest[1:] if rest[:1] == ["--"] else rest)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
