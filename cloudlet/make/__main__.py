"""Runs the command of ``cloudlet`` for a make target."""

import os
import sys

from cloudlet.make import dollars
from cloudlet.make.checks import check, warnings
from cloudlet.make.targets import MakeCall, UsageError, command


def main(target: str) -> int:
    """Runs a make target's cloudlet command. ``--check`` only validates make's command line."""
    dollars.restore(os.environ)
    make = MakeCall(os.environ)
    try:
        goals = make.goals if target == "--check" else [target]
        for goal in goals:
            check(goal, make)
    except UsageError as error:
        print(error, file=sys.stderr)
        return 2
    if target == "--check" or not (words := command(target, make)):
        return 0
    for warning in warnings(target, make):
        print(f"warning: {warning}", file=sys.stderr)
    if "DEBUG" in make.given:
        os.environ["CLOUDLET_DEBUG"] = "1" if make.is_yes("DEBUG") else ""
    if target in ("up", "preview", "refresh"):
        # bootstrap.sh leaves Pulumi's installation to these commands, to save a start of Python.
        os.environ["CLOUDLET_INSTALL"] = "1"
    from cloudlet import cli  # noqa: PLC0415  `--check` runs without the packages that it needs

    sys.argv[1:] = words
    return cli.main()


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1]))
