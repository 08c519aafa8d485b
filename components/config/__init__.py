"""Reads and checks a lab's configuration, and returns it as typed values."""

from components.project.stack_settings import namespace

from .lab import (
    BackupConfig,
    LabConfig,
    PhoneConfig,
    RegistryLogin,
    StackConfig,
    WifiConfig,
)
from .loading import load
from .namespaces import stray_keys
from .problems import ConfigError

__all__ = [
    "BackupConfig",
    "ConfigError",
    "LabConfig",
    "PhoneConfig",
    "RegistryLogin",
    "StackConfig",
    "WifiConfig",
    "load",
    "namespace",
    "stray_keys",
]
