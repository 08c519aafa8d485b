"""Users' programs import :mod:`components.dynamic.interruption` by this name."""

from components.dynamic.interruption import *  # noqa: F403
from components.dynamic.interruption import ALREADY_REPORTED, report_run_error

TOLD, told_once = ALREADY_REPORTED, report_run_error
