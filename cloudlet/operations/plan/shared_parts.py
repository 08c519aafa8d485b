"""Finds whose edits change the resources that serve all stacks of a lab. Does no I/O."""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from cloudlet.pulumi_run.events import section
from components.compose.identifiers import (
    BACKUP_LABEL,
    IMAGE_LABEL,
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
    are in their new inputs, or may be. The ``dependents`` among them need the change."""

    name: str
    steps: Sequence[PreviewStep]
    editors: set[str]
    dependents: set[str] = field(default_factory=set[str])


def stack_of(step: PreviewStep) -> str:
    """Returns the stack that a resource belongs to; empty if none."""
    if step.type == "Stack":
        return step.name
    return step.parent[1] if step.parent[0] == "Stack" else ""


def changing(
    steps: Sequence[PreviewStep], items: Sequence[Item], named: Collection[str]
) -> list[SharedPart]:
    """Returns the parts that a preview of all edits changes. ``named`` are the user's stacks."""
    rollouts = [step for step in steps if step.type == "Rollout" and step.action]
    names = {*_of_hostnames(steps, items)}
    # A new image needs nothing of these parts. Neither does a stop or a start need the proxy to
    # know of it, which only decides how long requests wait.
    every = _parts(steps, items, named, rollouts, names | {*_of_stops(steps, named)})
    needed = _parts(steps, items, named, [*filter(_is_more_than_image, rollouts)], names)
    return [
        SharedPart(part.name, changed, part.editors - {"", *PROXY_STACKS}, for_needs.editors)
        for part, for_needs in zip(every, needed, strict=True)
        if (changed := [step for step in part.steps if step.action])
    ]


def _parts(
    steps: Sequence[PreviewStep],
    items: Sequence[Item],
    named: Collection[str],
    rollouts: Sequence[PreviewStep],
    of_hostnames: set[str],
) -> list[SharedPart]:
    """Returns all parts, as if only the services of these ``rollouts`` were edited."""

    def of(*types: str) -> list[PreviewStep]:
        return [step for step in steps if step.type in types]

    def edited(has: Callable[[Props], object]) -> set[str]:
        return {stack_of(step) for step in rollouts if has(step.old) or has(step.new)}

    of_proxy = [step for step in steps if stack_of(step) in PROXY_STACKS]
    on_host = edited(lambda props: "host" in section(props, "legend").get("networks", ()))
    names = of_hostnames | (on_host & _routed_stacks(steps))
    scheduled = edited(lambda props: SCHEDULE_LABEL in _labels(props))
    return [
        SharedPart(STORAGE, of(*_OF_STORAGE), {*_of_storage(steps, items, named)}),
        SharedPart(HOSTNAMES, [*of("ProxySite", "Acme", "FloatingAddress"), *of_proxy], names),
        SharedPart("the phones' open ports", of("OpenPorts"), on_host | names),
        _encryption(of("Encryption"), items, on_host | names),
        SharedPart("the scheduler for jobs", of("Scheduler"), scheduled),
        _programs(steps, items, edited(bool) | names),
    ]


def _is_more_than_image(rollout: PreviewStep) -> bool:
    """Returns false if the new spec differs from the old one in its image, and in nothing else."""

    def split(props: Props) -> tuple[object, Props]:
        spec = section(props, "spec")
        task, labels = section(spec, "TaskTemplate"), {**_labels(props), IMAGE_LABEL: ""}
        container = section(task, "ContainerSpec")
        task = {**task, "ContainerSpec": {**container, "Image": ""}}
        return container.get("Image"), {**spec, "Labels": labels, "TaskTemplate": task}

    (old_image, old_rest), (new_image, new_rest) = split(rollout.old), split(rollout.new)
    return old_image == new_image or old_rest != new_rest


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


def _of_hostnames(steps: Sequence[PreviewStep], items: Sequence[Item]) -> Iterator[str]:
    stacks = [step.name for step in steps if step.type == "Stack"]
    for step in (step for step in steps if step.action):
        if step.type == "ProxySite":
            old, new = (section(side, "routes").items() for side in (step.old, step.new))
            yield from (_target_stack(target, stacks) for _, target in {*old} ^ {*new})
            yield from _settings(items, "names", "floatingAddress")
            if step.old and step.new:
                yield from _settings(items, "acme")
        is_of_proxy = step.type == "External" and step.inputs.get("maker") in PROXY_STACKS
        if is_of_proxy and step.old.get("object") != step.new.get("object"):
            yield stack_of(step)


def _of_stops(steps: Sequence[PreviewStep], named: Collection[str]) -> Iterator[str]:
    """Yields the stacks whose services behind the proxy stop or start."""
    stacks = [step.name for step in steps if step.type == "Stack"]
    routed = _routed_stacks(steps)
    for step in (step for step in steps if step.action):
        if step.type == "ProxySite":
            # Another stack's `replicas: 0` only decides how long the requests to it wait.
            yield from {owner(name, stacks) for name in _differing(step, "stopped")} & {*named}
        elif step.type == "Rollout" and stack_of(step) in routed:
            old, new = (OWNER_STOPPED_LABEL in _labels(side) for side in (step.old, step.new))
            if old != new:
                yield stack_of(step)


def _encryption(
    steps: Sequence[PreviewStep], items: Sequence[Item], edited: set[str]
) -> SharedPart:
    """Only the proxy's ports concern a stack, but the resource applies all its inputs at once."""
    steps = [step for step in steps if step.old and step.new and _differing(step, "proxied_ports")]
    editors = {*edited, *_settings(items, "encryption", "registry")}
    if any(_differing(step, "addresses") for step in steps):
        editors |= {item.name for item in items if item.kind is ItemKind.PHONE}
    return SharedPart("the phones' encryption", steps, editors)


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
