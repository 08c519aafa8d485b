"""The command line. Imports happen inside `main`, so Ctrl-C during them prints no traceback."""

import sys
from collections.abc import Sequence
from pkgutil import resolve_name

from cloudlet import older_python


def main(words: Sequence[str] | None = None, entry: str = "root:cloudlet") -> int:
    """Runs a command of `entry`, a Click group of this package, and returns the exit code.

    The exit code is 1 for an error that was printed, 2 for wrong usage, 130 for Ctrl-C, and
    otherwise the command's own.
    """
    if error := older_python():
        print(error, file=sys.stderr)
        return 1
    try:
        from .encoding import use_utf8

        if words is None:
            use_utf8()
        from .root import run

        return run(resolve_name(f"{__name__}.{entry}"), sys.argv[1:] if words is None else words)
    except KeyboardInterrupt:
        print("stopped; you can run the same command again", file=sys.stderr)
        return 130
