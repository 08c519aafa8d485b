"""Edits Pulumi's exported state after phones or volumes have changed without Pulumi. Does no I/O.

A replaced phone's resources are removed, and other resources that act on it are flagged for an
update, so the next `up` sets the new machine up from scratch. Nothing is deleted on any phone.
"""

import copy
import json
from collections.abc import Collection, Mapping
from typing import Any

from components.dynamic import revisions
from components.dynamic.props import DRIFT, REPLACED, UNSETTLED
from components.images.image import RESTORED
from components.storage.volumes.scan_model import MOVING

from . import swarms
from .phones import DeployedPhone, PhoneComponent
from .raw import SECRET, SavedResource, dynamic
from .saved_state import resources_in
from .stacks import DeployedService, DeployedStack
from .swarms import DeployedMember, DeployedRegistry, DeployedSwarm


def replace_phone(state: Mapping[str, Any], phone: str, host_key: str) -> dict[str, Any]:
    """Returns the Pulumi state after another machine, with ``host_key``, has replaced ``phone``."""
    old = host_keys(state).get(phone, "")
    without = remove_phone(state, phone)
    for resource in _resources(without):
        if _works_on(resource, phone):
            outputs = resource.setdefault("outputs", {})
            outputs[UNSETTLED] = True
            outputs[REPLACED] = sorted({*outputs.get(REPLACED, ()), phone})
    if not old or old == host_key:
        return without
    changed = renew_key(without, old, host_key)
    _mark_lost_volumes(changed, phone)
    return changed


def remove_phone(state: Mapping[str, Any], phone: str) -> dict[str, Any]:
    """Returns the Pulumi state without the phone's resources, its swarm membership, and the lab's
    registry if it was on this phone."""
    changed = copy.deepcopy(dict(state))
    removed: set[str] = set()
    for resource in _resources(changed):
        if resource.get("parent") in removed or _is_of(resource, phone):
            removed.add(resource["urn"])
    kept = (resource for resource in _resources(changed) if resource["urn"] not in removed)
    changed["deployment"]["resources"] = [_without(resource, removed) for resource in kept]
    return changed


def as_workers(state: Mapping[str, Any], phones: Collection[str]) -> dict[str, Any]:
    """Returns the Pulumi state with these phones as workers, so `up` promotes them again."""
    changed = copy.deepcopy(dict(state))
    for resource in _resources(changed):
        if _phone_of(resource) in phones:
            _set(resource, role="worker")
    return changed


def with_known_manager(state: Mapping[str, Any], phone: str) -> dict[str, Any]:
    """Returns a Pulumi state that makes `up` renew its list of managers if it lacks ``phone``."""
    changed = copy.deepcopy(dict(state))
    for outputs in (resource["outputs"] for resource in _of_type(changed, "KnownManagers")):
        if SECRET in outputs["hosts"] or all(
            host.get("name") != phone for host in outputs["hosts"]
        ):
            outputs[UNSETTLED] = True
    return changed


def manager_addresses(state: Mapping[str, Any]) -> dict[str, str | None]:
    """Returns the address with which each manager has joined the swarm; None if it is secret."""
    return {
        member.name: member.address
        for member in DeployedMember.all(resources_in(state))
        if member.role == "manager"
    }


def with_images_to_check(state: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a Pulumi state that makes `up` check that the registries still have each image."""
    changed = copy.deepcopy(dict(state))
    for resource in _of_type(changed, "Image", "LockedImages"):
        _set(resource, **{RESTORED: True})
    return changed


def with_services_to_await(state: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a Pulumi state that makes `up` wait until each service runs, even an unchanged one.
    Swarm jobs and services that others wait on to finish are excluded: they need not run again."""
    changed = copy.deepcopy(dict(state))
    for resource in _of_type(changed, "Rollout"):
        outputs = resource.get("outputs")
        if outputs and not outputs.get("job") and not outputs.get("until_done"):
            outputs[UNSETTLED] = True
    return changed


def with_stopped_stacks(state: Mapping[str, Any], stacks: Collection[str]) -> dict[str, Any]:
    """Returns a Pulumi state that makes `up` send the specs of these stacks, which a restore has
    stopped. If the user starts one before that `up`, its specs would seem unchanged."""
    changed = copy.deepcopy(dict(state))
    deployed = DeployedStack.all(resources_in(state))
    services = {name for stack in deployed if stack.name in stacks for name in stack.services}
    for resource in _of_type(changed, "Rollout"):
        name = DeployedService(SavedResource(resource)).name
        if name in services and (outputs := resource.get("outputs")):
            outputs[DRIFT] = f"{name}: the restore has left it stopped; `up` applies its file"
    return changed


def as_restored(state: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the Pulumi state flagged as restored from a backup, so that `up` and `down` accept it
    although it lacks the changes made to the lab since that backup."""
    changed = copy.deepcopy(dict(state))
    for resource in _of_type(changed, "RollCall"):
        resource["inputs"][revisions.REVISION] = revisions.RESTORED
    for resource in _of_type(changed, "SwarmEnd"):
        for part in ("inputs", "outputs"):
            resource.get(part, {}).pop(revisions.LINEAGE, None)
    return changed


def emptied(state: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the Pulumi state without resources, so that `up` rebuilds it from the running lab."""
    return {
        **state,
        "deployment": {**state["deployment"], "resources": [], "pending_operations": []},
    }


def renew_key(state: Mapping[str, Any], old: str, new: str) -> dict[str, Any]:
    """Returns the Pulumi state with a phone's SSH host key replaced wherever it is plain text.

    A refresh connects with the host keys in the state. Only the base64 part is replaced, because
    the state does not always have the key type before it.
    """
    return json.loads(json.dumps(state).replace(_key(old), _key(new)))


def host_keys(state: Mapping[str, Any]) -> dict[str, str]:
    """Returns each phone's host key from the Pulumi stack's outputs."""
    phones: dict[str, Any] = swarms.exports(resources_in(state)).get("phones") or {}
    return {name: phone["hostKey"] for name, phone in phones.items()}


def contacted_host_keys(state: Mapping[str, Any]) -> dict[str, str]:
    """Returns the SSH host key of each phone that `up` has reached, even if that `up` failed."""
    return {phone.name: phone.host_key for phone in DeployedPhone.all(resources_in(state))}


def swarm_id(state: Mapping[str, Any]) -> str:
    """Returns the swarm's id from Pulumi's state, even if no `up` has succeeded yet."""
    return next((swarm.id for swarm in DeployedSwarm.all(resources_in(state))), "")


def is_only_manager(state: Mapping[str, Any], phone: str) -> bool:
    """Returns whether ``phone`` is the swarm's only manager, according to Pulumi's state."""
    return any(swarm.leaders == [phone] for swarm in DeployedSwarm.all(resources_in(state)))


def begin_move(state: Mapping[str, Any], volumes: Collection[str]) -> dict[str, Any]:
    """Returns the Pulumi state with a flag that these volumes are being moved or overwritten, so
    that the next `up` searches the phones for them, and restarts their services."""
    changed = copy.deepcopy(dict(state))
    for outputs in _of_volumes(changed):
        outputs[MOVING] = sorted({*outputs.get(MOVING, ()), *volumes})
    return changed


def without_deletion(
    state: Mapping[str, Any], homes: Mapping[str, Collection[str]]
) -> dict[str, Any]:
    """Returns the Pulumi state in which each deleted volume among ``homes`` is assigned to the
    phones that are about to get data for it. After an interruption, `up` then waits for those
    phones, and does not start the volume empty on another."""
    changed = copy.deepcopy(dict(state))
    for outputs in (resource["outputs"] for resource in _of_type(changed, "Volumes")):
        for volume, phones in homes.items():
            if outputs.get("homes", {}).get(volume) == []:
                outputs["homes"][volume] = [*phones]
    return changed


def without_move(state: Mapping[str, Any], volumes: Collection[str]) -> dict[str, Any]:
    """Returns the Pulumi state without the flag that :func:`begin_move` set on these volumes."""
    changed = copy.deepcopy(dict(state))
    for outputs in _of_volumes(changed):
        if others := sorted({*outputs.pop(MOVING, ())} - {*volumes}):
            outputs[MOVING] = others
    return changed


def end_move(
    state: Mapping[str, Any], volumes: Collection[str], phone: str, generation: int
) -> dict[str, Any]:
    """Returns the Pulumi state with ``phone`` recorded as holding these volumes' current data."""
    changed = without_move(state, volumes)
    for outputs in _of_volumes(changed):
        outputs["homes"].update({volume: [phone] for volume in volumes})
        if "doubts" in outputs:
            outputs["doubts"] = {
                k: doubt for k, doubt in outputs["doubts"].items() if k not in volumes
            }
        if "generations" in outputs:
            outputs["generations"].update(dict.fromkeys(volumes, generation))
    return changed


def without_volume(state: Mapping[str, Any], volume: str, generation: int) -> dict[str, Any]:
    """Returns the Pulumi state with a deleted volume assigned to no phone. ``generation`` is its
    new data version number, which must exceed that of any old copy that may reappear."""
    changed = copy.deepcopy(dict(state))
    for resource in _of_type(changed, "Volumes"):
        resource["outputs"]["homes"][volume] = []
        resource["outputs"]["generations"][volume] = generation
    return changed


def with_volumes_to_check(state: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a Pulumi state that makes the next `up` check which volumes each phone has."""
    changed = copy.deepcopy(dict(state))
    for resource in _of_type(changed, "Volumes"):
        resource["outputs"][UNSETTLED] = True
    return changed


def _resources(state: Mapping[str, Any]) -> list[dict[str, Any]]:
    return state["deployment"].get("resources") or []


def _of_type(state: Mapping[str, Any], *nouns: str) -> list[dict[str, Any]]:
    return [resource for resource in _resources(state) if resource["type"] in map(dynamic, nouns)]


def _of_volumes(state: Mapping[str, Any]) -> list[dict[str, Any]]:
    return [resource["outputs"] for resource in _of_type(state, "Volumes", "VolumeLabels")]


def _is_of(resource: Mapping[str, Any], phone: str) -> bool:
    if resource["type"] in PhoneComponent.TYPES:
        return PhoneComponent(SavedResource(resource)).resource_name == phone
    if resource["type"] in DeployedRegistry.TYPES:
        return resource["inputs"]["name"] == phone
    return _phone_of(resource) == phone


def _works_on(resource: Mapping[str, Any], phone: str) -> bool:
    """Returns whether this is a cloudlet resource that acts on this phone or on all phones. It
    checks only the names of the resource's inputs, because their values may be encrypted."""
    if not resource["type"].startswith(dynamic("")):
        return False
    inputs = resource.get("inputs", {})
    return "phones" in inputs or ("phone" in inputs and resource.get("id") == phone)


def _mark_lost_volumes(state: Mapping[str, Any], phone: str) -> None:
    """Makes `up` check which volumes were lost with the old ``phone``.
    It clears the phone's host key in the volume resources' inputs, so Pulumi sees a change.
    Encrypted inputs need no edit, because their old host key already differs from the new one."""
    for resource in _of_type(state, "Volumes", "LostVolumes"):
        phones = resource["inputs"]["phones"]
        if SECRET not in json.dumps(phones):
            for recorded in phones:
                if recorded["name"] == phone:
                    recorded["host"]["host_key"] = ""
            _set(resource, phones=phones)


def _phone_of(resource: Mapping[str, Any]) -> str:
    return next((member.name for member in DeployedMember.all([SavedResource(resource)])), "")


def _set(resource: dict[str, Any], **properties: Any) -> None:
    for part in ("inputs", "outputs"):
        resource[part] = {**(resource.get(part) or {}), **properties}


def _without(resource: Mapping[str, Any], removed: Collection[str]) -> dict[str, Any]:
    kept = dict(resource)
    if "dependencies" in kept:
        kept["dependencies"] = [urn for urn in kept["dependencies"] if urn not in removed]
    if "propertyDependencies" in kept:
        kept["propertyDependencies"] = {
            name: [urn for urn in urns or () if urn not in removed]
            for name, urns in kept["propertyDependencies"].items()
        }
    if kept.get("deletedWith") in removed:
        del kept["deletedWith"]
    return kept


def _key(host_key: str) -> str:
    return host_key.rpartition(" ")[2]
