"""Users' programs import :mod:`components.phones.roll_call` by this name."""

from .phones.roll_call import *  # noqa: F403
