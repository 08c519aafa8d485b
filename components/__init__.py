"""Phones, the swarm and the stacks of a lab, as Pulumi components: `phone`, `swarm` and `stack`.

Each folder has one subject's resources and helpers. A Pulumi run uses their modules in this order:

phones/   roll_call; then for each phone: contact, docker_config, wifi, step, facts, condition
images/   sent_images, registry
storage/  swarm_storage, with backups/ and volumes/; later, gates
members/  swarm_init, membership, known_managers, swarm_end, docker_host (ProxyCommand: dial.py)
names/    proxy_site, floating_address
stacks/   for each stack: stack_images, stack_checks, stack_objects, stack_services

The top-level `roll_call` is the manual's import path of `phones/roll_call.py`.
"""

import os
import sys
from importlib.util import find_spec
from pathlib import Path

from .state.names import StoredNameImporter
lazy from .images.registry import Registry, RegistryArgs
lazy from .images.registry_place import RegistryPlace
lazy from .members.swarm_init import SwarmSettings
lazy from .phone import Phone, Wifi
lazy from .stack import Stack
lazy from .swarm import Swarm

__all__ = [
    "Phone",
    "Registry",
    "RegistryArgs",
    "RegistryPlace",
    "Stack",
    "Swarm",
    "SwarmSettings",
    "Wifi",
]


def _add_folders_of_project() -> None:
    """Lets a program import its own ``components/site.py``, which this package would hide."""
    for folder in dict.fromkeys(Path(directory, __name__).absolute() for directory in sys.path):
        if not os.path.isdir(folder) or (folder / "__init__.py").exists():  # noqa: PTH112  never raises
            continue
        for file in (*folder.glob("*.py"), *(file.parent for file in folder.glob("*/__init__.py"))):
            if file.stem != "dial" and find_spec(f"{__name__}.{file.stem}"):
                print(
                    f"warning: {file} has the name of a module of cloudlet; rename it",
                    file=sys.stderr,
                )
        __path__.append(str(folder))


sys.meta_path.append(StoredNameImporter())
_add_folders_of_project()
