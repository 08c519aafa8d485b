"""Reads and checks a lab's configuration, and returns it as typed values."""

from .lab import BackupConfig, Lab, PhoneConfig, RegistryLogin, SshConfig, Stack, WifiConfig
from .loading import load
from .model import WrittenEngine, WrittenSwarm
from .namespaces import namespace, stray_keys
from .problems import ConfigError

__all__ = [
    "BackupConfig",
    "ConfigError",
    "Lab",
    "PhoneConfig",
    "RegistryLogin",
    "SshConfig",
    "Stack",
    "WifiConfig",
    "WrittenEngine",
    "WrittenSwarm",
    "load",
    "namespace",
    "stray_keys",
]
