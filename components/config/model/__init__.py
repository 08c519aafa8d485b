"""The settings of a lab's file: one class for each map in the YAML, and a module for each subject.

Users see every description: in the editor (JSON Schema), and in messages about missing keys.
"""

from .configuration import Configuration
from .images import WrittenRegistry
from .names import WrittenAcme
from .phones import (
    Availability,
    Battery,
    Cleanup,
    PhoneSsh,
    PhoneWifi,
    Role,
    WrittenEngine,
    WrittenSsh,
    WrittenStatic,
    WrittenWifi,
)
from .stacks import WrittenLimits, WrittenStack
from .swarm import Routing, WrittenSwarm

__all__ = [
    "Availability",
    "Battery",
    "Cleanup",
    "Configuration",
    "PhoneSsh",
    "PhoneWifi",
    "Role",
    "Routing",
    "WrittenAcme",
    "WrittenEngine",
    "WrittenLimits",
    "WrittenRegistry",
    "WrittenSsh",
    "WrittenStack",
    "WrittenStatic",
    "WrittenSwarm",
    "WrittenWifi",
]
