"""Users' programs import :mod:`cloudlet.program.interruption` by this name."""

from cloudlet.program.interruption import *  # noqa: F403
from cloudlet.program.interruption import ALREADY_REPORTED, report_run_error

TOLD, told_once = ALREADY_REPORTED, report_run_error
