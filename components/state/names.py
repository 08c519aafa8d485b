"""Finds a dynamic provider by the module name under which a release has stored it.

Pulumi stores a provider as the name of its module and class, and cannot refresh or delete a
resource whose module it cannot import. An unchanged resource keeps that name for ever.
"""

import importlib
import sys
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Final

# Each stored name, without the leading `components.`, and its present module. When a module moves,
# change its value. Never change or remove a key.
MODULES: Final = {
    "built_image": "components.images.builds.built_image",
    "cached_image": "components.images.cached_image",
    "compatibility": "components.stacks.compatibility",
    "condition": "components.phones.condition",
    "contact": "components.phones.contact",
    "copies": "components.storage.backups.scheduled_backups",
    "delivered_image": "components.state.retired",
    "docker_config": "components.phones.docker_config",
    "external": "components.stacks.external",
    "facts": "components.phones.facts",
    "fixed_names": "components.stacks.fixed_names",
    "floating_address": "components.names.floating_address",
    "image": "components.images.image",
    "images.builds.built_image": "components.images.builds.built_image",
    "images.cached_image": "components.images.cached_image",
    "images.image": "components.images.image",
    "images.image_cleanup": "components.images.image_cleanup",
    "images.registry": "components.images.registry",
    "images.sent_images": "components.images.sent_images",
    "images.versions.locked_images": "components.images.versions.locked_images",
    "kept_network": "components.state.retired",
    "known_managers": "components.members.known_managers",
    "locked_images": "components.images.versions.locked_images",
    "lost_volumes": "components.state.retired",
    "members.known_managers": "components.members.known_managers",
    "members.membership": "components.members.membership",
    "members.swarm_end": "components.members.swarm_end",
    "members.swarm_init": "components.members.swarm_init",
    "membership": "components.members.membership",
    "names.acme": "components.names.acme",
    "names.floating_address": "components.names.floating_address",
    "names.port_handover": "components.state.retired",
    "names.proxy_site": "components.names.proxy_site",
    "phones.condition": "components.phones.condition",
    "phones.contact": "components.phones.contact",
    "phones.docker_config": "components.phones.docker_config",
    "phones.encryption.resource": "components.phones.encryption.resource",
    "phones.facts": "components.phones.facts",
    "phones.graphical_interface": "components.phones.graphical_interface",
    "phones.open_ports": "components.phones.open_ports",
    "phones.phones_only": "components.phones.phones_only",
    "phones.roll_call": "components.phones.roll_call",
    "phones.scheduler": "components.phones.scheduler",
    "phones.step": "components.phones.step",
    "phones.wifi": "components.phones.wifi",
    "proxy_site": "components.names.proxy_site",
    "registry": "components.images.registry",
    "roll_call": "components.phones.roll_call",
    "rollout": "components.stacks.rollouts.rollout",
    "scale": "components.state.retired",
    "sent_images": "components.images.sent_images",
    "shared_object": "components.stacks.shared_object",
    "stacks.compatibility": "components.stacks.compatibility",
    "stacks.drain": "components.stacks.rollouts.drain",
    "stacks.external": "components.stacks.external",
    "stacks.fixed_names": "components.stacks.fixed_names",
    "stacks.rollouts.drain": "components.stacks.rollouts.drain",
    "stacks.rollouts.rollout": "components.stacks.rollouts.rollout",
    "stacks.shared_object": "components.stacks.shared_object",
    "stacks.taken_over": "components.stacks.taken_over",
    "stacks.templated_content": "components.stacks.templated_content",
    "state.retired": "components.state.retired",
    "step": "components.phones.step",
    "storage.backups.generated_password": "components.storage.backups.generated_password",
    "storage.backups.password_changes": "components.storage.backups.password_changes",
    "storage.backups.scheduled_backups": "components.storage.backups.scheduled_backups",
    "storage.failover.failover_resources": "components.storage.failover.failover_resources",
    "storage.volumes.folder_labels": "components.storage.volumes.folder_labels",
    "storage.volumes.volume_homes": "components.storage.volumes.volume_homes",
    "storage.volumes.volume_labels": "components.storage.volumes.volume_labels",
    "swarm_end": "components.members.swarm_end",
    "swarm_init": "components.members.swarm_init",
    "taken_over": "components.stacks.taken_over",
    "templated_content": "components.stacks.templated_content",
    "volume_homes": "components.storage.volumes.volume_homes",
    "volume_labels": "components.storage.volumes.volume_labels",
    "volumes.copy_passwords": "components.storage.backups.password_changes",
    "volumes.failover": "components.storage.failover.failover_resources",
    "volumes.folder_labels": "components.storage.volumes.folder_labels",
    "volumes.generated_password": "components.storage.backups.generated_password",
    "wifi": "components.phones.wifi",
}
_PREFIX: Final = "components."


class StoredNameImporter(MetaPathFinder, Loader):
    """The last finder of ``sys.meta_path``, which so gets only the names that no file has."""

    def find_spec(self, fullname: str, *_: object, **__: object) -> ModuleSpec | None:
        if not fullname.startswith(_PREFIX):
            return None
        name = fullname.removeprefix(_PREFIX)
        if name in MODULES:
            return None if MODULES[name] == fullname else ModuleSpec(fullname, self)
        # Python imports a module's package first, so an empty one stands in for one that is gone.
        if any(stored.startswith(f"{name}.") for stored in MODULES):
            return ModuleSpec(fullname, None, is_package=True)
        return None

    def exec_module(self, module: ModuleType) -> None:
        present = MODULES[module.__name__.removeprefix(_PREFIX)]
        sys.modules[module.__name__] = importlib.import_module(present)
