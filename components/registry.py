"""Users' programs import :mod:`components.images.registry` by this name."""

from .images.registry import *  # noqa: F403
