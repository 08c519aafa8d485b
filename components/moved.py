"""Maps the module names that Pulumi states store for dynamic providers to the current modules.

Pulumi stores a provider as the name of its module and class, and cannot delete a resource whose
module it cannot import. So a provider keeps its stored name when its file moves: add a line here.
"""

import importlib
import sys
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Final

# Stored name → current module, both relative to `components`.
_MODULES: Final = {
    "built_image": "images.built_image",
    "cached_image": "images.cached_image",
    "compatibility": "stacks.compatibility",
    "condition": "phones.condition",
    "contact": "phones.contact",
    "copies": "volumes.copies",
    "docker_config": "phones.docker_config",
    "external": "stacks.external",
    "facts": "phones.facts",
    "fixed_names": "stacks.fixed_names",
    "floating_address": "names.floating_address",
    "image": "images.image",
    "known_managers": "members.known_managers",
    "locked_images": "images.locked_images",
    "membership": "members.membership",
    "proxy_site": "names.proxy_site",
    "registry": "images.registry",
    "roll_call": "phones.roll_call",
    "rollout": "stacks.rollout",
    "sent_images": "images.sent_images",
    "shared_object": "stacks.shared_object",
    "step": "phones.step",
    "swarm_end": "members.swarm_end",
    "swarm_init": "members.swarm_init",
    "taken_over": "stacks.taken_over",
    "templated_content": "stacks.templated_content",
    "volume_homes": "volumes.volume_homes",
    "volume_labels": "volumes.volume_labels",
    "wifi": "phones.wifi",
}
MODULES: Final = {f"components.{old}": f"components.{new}" for old, new in _MODULES.items()}
_STORED: Final = {new: old for old, new in MODULES.items()}


def stored_name(module: str) -> str:
    """Returns the module name under which Pulumi's state stores a dynamic provider. A moved module
    keeps its old name, so that an older cloudlet release that shares the state can import it."""
    return _STORED.get(module, module)


class StoredNameImporter(MetaPathFinder, Loader):
    """A ``sys.meta_path`` finder that imports a moved module by its old name in a Pulumi state."""

    def find_spec(self, fullname: str, *_: object, **__: object) -> ModuleSpec | None:
        return ModuleSpec(fullname, self) if fullname in MODULES else None

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = importlib.import_module(MODULES[module.__name__])
