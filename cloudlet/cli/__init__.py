"""The command line. Imports happen inside `main`, so Ctrl-C during them prints no traceback."""

import sys
from collections.abc import Sequence
from pkgutil import resolve_name


def main(words: Sequence[str] | None = None, entry: str = "root:cloudlet") -> int:
    """Runs a command of `entry`, a Click group of this package, and returns the exit code.

    The exit code is 1 for an error that was printed, 2 for wrong usage, 130 for Ctrl-C, and
    otherwise the command's own.
    """
    # pip refuses an older Python, but `git pull` does not, and the imports would fail on syntax.
    if sys.version_info < (3, 15):
        print(
            f"cloudlet needs Python 3.15, but {sys.executable} is older; run `make ready`",
            file=sys.stderr,
        )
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
