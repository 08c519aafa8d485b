"""Starts the command ``cloudlet``. Ctrl-C prints no traceback, even while its modules load."""

from __future__ import annotations

import sys


def main() -> int:
    """Runs the command line; returns the exit code."""
    try:
        from .command_line import main
    except KeyboardInterrupt:
        print("stopped", file=sys.stderr)
        return 130
    return main(sys.argv[1:])


if __name__ == "__main__":
    sys.exit(main())
