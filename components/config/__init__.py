"""Reads and checks a lab's configuration, and returns it as typed values."""

from .lab import Backup, Lab, LabWifi, Login, Phone, Ssh, Stack
from .loading import load
from .model import Engine, Swarm
from .namespaces import namespace, stray_keys
from .problems import ConfigError

__all__ = [
    "Backup",
    "ConfigError",
    "Engine",
    "Lab",
    "LabWifi",
    "Login",
    "Phone",
    "Ssh",
    "Stack",
    "Swarm",
    "load",
    "namespace",
    "stray_keys",
]
