"""Parses compose files into typed values. Does no I/O, and uses neither Pulumi nor Docker."""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .checks.stack_conflicts import conflicts
    from .checks.unused import misspelt_secrets, unused_variables
    from .folders.data_folders import DataFolder
    from .loader import ComposeFile, load, load_compose, load_files
    from .model import (
        Attachment,
        Build,
        Content,
        FileReference,
        Healthcheck,
        Logging,
        Mount,
        Network,
        Placement,
        Port,
        Resources,
        RestartPolicy,
        Service,
        StackSpec,
        UpdatePolicy,
    )
    from .origin import Origin
    from .report import ComposeError

__all__ = [
    "Attachment",
    "Build",
    "ComposeError",
    "ComposeFile",
    "Content",
    "DataFolder",
    "FileReference",
    "Healthcheck",
    "Logging",
    "Mount",
    "Network",
    "Origin",
    "Placement",
    "Port",
    "Resources",
    "RestartPolicy",
    "Service",
    "StackSpec",
    "UpdatePolicy",
    "conflicts",
    "load",
    "load_compose",
    "load_files",
    "misspelt_secrets",
    "unused_variables",
]
_MODULES = ("model", "origin", "report", "checks.stack_conflicts", "checks.unused", "loader")


def _load(name: str) -> object:
    """Imports the parser lazily, because commands such as `ps` need only some label names."""
    if name in __all__:
        for module in (import_module(f"{__name__}.{module_name}") for module_name in _MODULES):
            if name in vars(module):
                return globals().setdefault(name, vars(module)[name])
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


if not TYPE_CHECKING:
    __getattr__ = _load
