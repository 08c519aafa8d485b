"""Users' programs import :mod:`cloudlet.program.outputs` by this name."""

from cloudlet.program.outputs import *  # noqa: F403
