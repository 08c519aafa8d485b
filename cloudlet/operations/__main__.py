"""Starts ``python -m operations``. Ctrl-C prints no traceback, even while its modules load."""

from __future__ import annotations

import sys

from cloudlet.toolchain.exit_codes import exit_code


def _run() -> int:
    from cloudlet.operations.command_line import main

    return main()


if __name__ == "__main__":
    sys.exit(exit_code(_run, stopped="stopped; you can run the same command again"))
