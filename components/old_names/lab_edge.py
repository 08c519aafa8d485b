"""Users' programs import :mod:`cloudlet.lab_inputs` by this name."""

from cloudlet.lab_inputs import *  # noqa: F403
