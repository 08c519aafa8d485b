"""Users' programs import :mod:`cloudlet.program.inputs` by this name."""

from cloudlet.program.inputs import *  # noqa: F403
