"""Finds whose edits change the resources that serve all stacks of a lab. Does no I/O."""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final

from cloudlet.pulumi_run.events import section
from components.compose.identifiers import (
    BACKUP_LABEL,
    OWNER_STOPPED_LABEL,
    PROXY_STACKS,
    SCHEDULE_LABEL,
)
from components.names.hostnames import owner

from .events import PreviewStep, Props
from .model import Item, ItemKind, PlanAction

STORAGE: Final = "the volumes and their backups"
HOSTNAMES: Final = "the hostnames"
_OF_STORAGE: Final = (
    *("Volumes", "VolumeLabels", "FolderLabels", "Failover", "Standby"),
    *("Copies", "BackupPasswords", "GeneratedPassword"),
)
# The phones' settings that follow from the stacks, in the words of ``Programs.settings``.
_OF_PROGRAMS: Final = {"a name server on port 53", "a tunnel"}
# With one of these outputs, ``Volumes`` must look at the phones before a service starts on data.
_UNFINISHED: Final = ("moving", "unsettled", "unprotecting")


@dataclass(frozen=True)
class SharedPart:
    """Resources that change together. ``editors`` are the stacks, settings and phones whose edits
    are in their new inputs."""

    name: str
    steps: Sequence[PreviewStep]
    editors: set[str]


def stack_of(step: PreviewStep) -> str:
    """Returns the stack that a resource belongs to; empty if none."""
    if step.type == "Stack":
        return step.name
    return step.parent[1] if step.parent[0] == "Stack" else ""


def changing(
    steps: Sequence[PreviewStep], items: Sequence[Item], named: Collection[str]
) -> list[SharedPart]:
    """Returns the parts that a preview of all edits changes. ``named`` are the user's stacks."""

    def of(*types: str) -> list[PreviewStep]:
        return [step for step in steps if step.type in types]

    def edited(has: Callable[[Props], object]) -> set[str]:
        rollouts = (step for step in of("Rollout") if step.action)
        return {stack_of(step) for step in rollouts if has(step.old) or has(step.new)}

    of_proxy = [step for step in steps if stack_of(step) in PROXY_STACKS]
    on_host = edited(lambda props: "host" in section(props, "legend").get("networks", ()))
    names = {*_of_hostnames(steps, items, named), *(on_host & _routed_stacks(steps))}
    scheduled = edited(lambda props: SCHEDULE_LABEL in _labels(props))
    parts = [
        SharedPart(STORAGE, of(*_OF_STORAGE), {*_of_storage(steps, items, named)}),
        SharedPart(HOSTNAMES, [*of("ProxySite", "Acme", "FloatingAddress"), *of_proxy], names),
        SharedPart("the phones' open ports", of("OpenPorts"), on_host | names),
        SharedPart("the scheduler for jobs", of("Scheduler"), scheduled),
        _programs(steps, items, edited(bool) | names),
    ]
    return [
        SharedPart(part.name, changed, part.editors - {"", *PROXY_STACKS})
        for part in parts
        if (changed := [step for step in part.steps if step.action])
    ]


def _of_storage(
    steps: Sequence[PreviewStep], items: Sequence[Item], named: Collection[str]
) -> Iterator[str]:
    stacks = [step.name for step in steps if step.type == "Stack"]
    for step in (step for step in steps if step.action):
        if step.type in ("Volumes", "FolderLabels"):
            for group in _differing(step, "groups"):
                users = {owner(service, stacks) for service in group["services"]}
                # The run takes a waiting stack's ordinary groups from the state.
                if users & {*named} or len(users) > 1 or step.type == "FolderLabels":
                    yield from users
            if any(map(step.outputs.get, _UNFINISHED)):
                yield from {group["stack"] for group in _list(step.new, "groups")} & {*named}
        elif step.type == "Standby" and step.old.get("settings") != step.new.get("settings"):
            yield step.inputs["stack"]
        elif step.type == "Copies" and step.old and step.new:
            # Another stack's line only decides whether an idle volume is backed up again.
            yield from {owner(line, stacks) for line in _differing(step, "declared")} & {*named}
        elif step.type == "Rollout" and _backup_labels_differ(step):
            yield stack_of(step)
    # The first volume brings the default backups.
    yield from _settings([item for item in items if item.action is not PlanAction.ADD], "backup")
    # The labels decide which phone gets a volume.
    yield from (item.name for item in items if item.kind is ItemKind.PHONE and new_labels(item))


def _backup_labels_differ(rollout: PreviewStep) -> bool:
    return _labels(rollout.old, BACKUP_LABEL) != _labels(rollout.new, BACKUP_LABEL)


def _of_hostnames(
    steps: Sequence[PreviewStep], items: Sequence[Item], named: Collection[str]
) -> Iterator[str]:
    stacks = [step.name for step in steps if step.type == "Stack"]
    routed = _routed_stacks(steps)
    for step in (step for step in steps if step.action):
        sides = (step.old, step.new)
        if step.type == "ProxySite":
            old, new = (section(side, "routes").items() for side in sides)
            yield from (_target_stack(target, stacks) for _, target in {*old} ^ {*new})
            # Another stack's `replicas: 0` only decides how long the requests to it wait.
            yield from {owner(name, stacks) for name in _differing(step, "stopped")} & {*named}
            yield from _settings(items, "names", "floatingAddress")
            if step.old and step.new:
                yield from _settings(items, "acme")
        elif step.type == "External" and step.old.get("object") != step.new.get("object"):
            if step.inputs.get("maker") in PROXY_STACKS:
                yield stack_of(step)
        elif step.type == "Rollout" and stack_of(step) in routed:
            old, new = (OWNER_STOPPED_LABEL in _labels(side) for side in sides)
            if old != new:
                yield stack_of(step)


def _programs(steps: Sequence[PreviewStep], items: Sequence[Item], edited: set[str]) -> SharedPart:
    """No input says which stack needs a program, so each edited one counts."""
    phones = [item for item in items if item.kind is ItemKind.PHONE]
    keys = {item.name: {change.key for change in item.changes} for item in phones}
    affected = [phone for phone in keys if keys[phone] & _OF_PROGRAMS]
    names = [f"{phone}-{part}" for phone in affected for part in ("programs", "condition")]
    return SharedPart(
        "the phones' programs",
        [step for step in steps if step.parent[0] == "Phone" and step.name in names],
        edited | {phone for phone in affected if keys[phone] - _OF_PROGRAMS},
    )


def new_labels(phone: Item) -> list[str]:
    """Returns the keys of a phone's changing labels, such as ``labels.storage``."""
    return [change.key for change in phone.changes if change.key.startswith("labels.")]


def _routed_stacks(steps: Sequence[PreviewStep]) -> set[str]:
    stacks = [step.name for step in steps if step.type == "Stack"]
    sites = (section(step.inputs, "routes") for step in steps if step.type == "ProxySite")
    return {_target_stack(target, stacks) for routes in sites for target in routes.values()}


def _target_stack(target: str, stacks: Collection[str]) -> str:
    return owner(target.removeprefix("https://"), stacks)


def _settings(items: Sequence[Item], *keys: str) -> list[str]:
    settings = (item for item in items if item.kind is ItemKind.SETTING and item.name in keys)
    return [item.name for item in settings if item.changes or item.action is PlanAction.REMOVE]


def _labels(rollout: Props, prefix: str = "") -> Props:
    labels = section(rollout, "spec", "Labels")
    return {key: labels[key] for key in labels if key.startswith(prefix)}


def _differing(step: PreviewStep, key: str) -> list[Any]:
    old, new = _list(step.old, key), _list(step.new, key)
    return [member for member in (*old, *new) if (member in old) != (member in new)]


def _list(props: Props, key: str) -> list[Any]:
    members: list[Any] | str = props.get(key, [])
    return [] if isinstance(members, str) else members
