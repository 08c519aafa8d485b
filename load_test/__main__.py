"""Starts ``python -m load_test``. Ctrl-C prints no traceback, even while its modules load."""

from __future__ import annotations

import sys

from cloudlet.toolchain.exit_codes import exit_code


def _run() -> int:
    from .command_line import main  # noqa: PLC0415  here it can be stopped

    return main()


if __name__ == "__main__":
    sys.exit(exit_code(_run, stopped="stopped"))
