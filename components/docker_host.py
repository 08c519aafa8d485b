"""Users' programs import :mod:`components.members.docker_host` by this name."""

from .members.docker_host import *  # noqa: F403
