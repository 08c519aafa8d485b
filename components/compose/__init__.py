"""Parses compose files into typed values. Does no I/O, and uses neither Pulumi nor Docker."""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .data_folders import DataFolder
    from .loader import ComposeFile, load, load_compose, load_files, required_variables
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
        Replacement,
        Resources,
        RestartPolicy,
        Service,
        StackSpec,
        UpdatePolicy,
    )
    from .origin import Origin
    from .report import ComposeError
    from .stack_conflicts import conflicts
    from .unused import misspelt_secrets, unused_variables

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
    "Replacement",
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
    "required_variables",
    "unused_variables",
]
_MODULES = ("model", "origin", "report", "stack_conflicts", "unused", "loader")


def _load(name: str) -> object:
    """Imports the parser lazily, because commands such as `ps` need only some label names."""
    if name in __all__:
        for module in (import_module(f"{__name__}.{module_name}") for module_name in _MODULES):
            if name in vars(module):
                return globals().setdefault(name, vars(module)[name])
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


if not TYPE_CHECKING:
    __getattr__ = _load
