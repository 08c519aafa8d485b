"""Reads compose files into typed values. Pure: no Pulumi, no Docker, no input or output of its
own."""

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
from .yaml_text import decoded

__all__ = [
    "Attachment",
    "Build",
    "ComposeError",
    "ComposeFile",
    "Content",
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
    "decoded",
    "load",
    "load_compose",
    "load_files",
    "misspelt_secrets",
    "required_variables",
    "unused_variables",
]
