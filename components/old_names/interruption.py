"""Users' programs import :mod:`cloudlet.interruption` by this name."""

from cloudlet.interruption import *  # noqa: F403
from cloudlet.interruption import ALREADY_REPORTED, report_run_error

TOLD, told_once = ALREADY_REPORTED, report_run_error
