"""Describes changes to hostnames, lab-wide settings and users' Pulumi resources. Does no I/O."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from cloudlet.pulumi_run.events import section
from components.base import typed_passwords
from components.base.redaction import SECRET
from components.compose.units import SECOND, format_exact_duration
from components.project.plan_data import EXPIRY_CHECK, task_history

from . import resource_changes
from .events import PreviewStep, Props, as_text, natural
from .model import Effect, Item, ItemKind, PlanAction, ValueChange, compare

# Duplicated from storage/backups/backup_destinations.py, which is slow to import.
_PHONE: Final = " sftp://cloudlet-copies@"
_NEW_BACKUPS: Final = (
    "the phones get restic; a service without a backup command pauses while its volume is read",
)


def names(steps: Sequence[PreviewStep]) -> Iterator[Item]:
    """Yields an entry of the `up` preview for each changed hostname. It reads the routes of only
    one manager's proxy, because all have the same routes."""
    old, new = _sides([step for step in steps if step.type == "ProxySite"])
    before, after = section(old, "routes"), section(new, "routes")
    for name in sorted({*before, *after}, key=natural):
        one, other = before.get(name), after.get(name)
        if one != other:
            yield Item(
                kind=ItemKind.NAME,
                name=name,
                action=_action(one, other),
                summary="" if one and other else one or other or "",
                changes=(ValueChange("service", one, other),) if other else (),
            )


def settings(steps: Sequence[PreviewStep], *, phones_change: bool) -> Iterator[Item]:
    """Yields an entry of the `up` preview for each lab-wide setting that changes. If the flag
    ``phones_change`` is set, omits settings that are only applied again with the same values."""
    comes_or_goes = (PlanAction.ADD, PlanAction.REMOVE)
    whole_lab = any(step.type == "SwarmInit" and step.action in comes_or_goes for step in steps)
    for type_ in _SETTINGS:
        resources = [step for step in steps if step.type == type_]
        if not any(resource.action for resource in resources):
            continue
        is_default = not any(resource.new.get("others") for resource in resources)
        if type_ in ("PhonesOnly", "Encryption") and whole_lab and is_default:
            continue
        if item := _setting(type_, resources, phones_change=phones_change):
            yield item
    # Otherwise the entry for `backup` or for a phone explains this step.
    changing = {step.type for step in steps if step.action}
    if "BackupPasswords" in changing and "Copies" not in changing and not phones_change:
        remarks = ("backups that have an earlier password get the present one",)
        yield Item(
            kind=ItemKind.SETTING, name="backupPassword", action=PlanAction.CHANGE, remarks=remarks
        )


def _setting(type_: str, resources: Sequence[PreviewStep], *, phones_change: bool) -> Item | None:
    """Returns the entry for a setting whose ``resources`` change; None if others explain that."""
    key, read = _SETTINGS[type_]
    old, new = _sides(resources)
    old_values = _texts(read(old)) if old else {}
    changes = compare(old_values, _texts(read(new))) if new else ()
    item = Item(kind=ItemKind.SETTING, name=key, action=_action(old, new), changes=changes)

    if item.action in (PlanAction.ADD, PlanAction.REMOVE):
        if type_ in _IMPLIED:
            return None
        if type_ == "Copies" and new:
            item = replace(item, remarks=_NEW_BACKUPS)
        return replace(item, summary=", ".join(f"{change.key} {change.new}" for change in changes))
    if type_ == "SwarmInit" and not all(map(_is_expiry_applied, resources)):
        return replace(item, remarks=(EXPIRY_CHECK,))
    losses = tuple(_fewer_copies(resources))
    program = _PROGRAMS.get(type_)
    if program and old.get(program) != new.get(program):
        remarks = ("gets this release's program", *losses)
        return replace(item, remarks=remarks, effects=(Effect.PROGRAM_RESTART,))
    if changes or losses:
        return replace(item, remarks=losses)
    if old.get("declared") != new.get("declared"):
        # A volume comes or goes, which its stack's item shows.
        return None
    if phones_change or type_ in _IMPLIED:
        return None
    return replace(item, remarks=("the phones get its settings again",))


def own_resources(steps: Sequence[PreviewStep]) -> Iterator[Item]:
    """Yields the changed resources that the user's own Pulumi program adds to the lab."""
    for step in steps:
        if step.action and step.is_custom and step.is_users:
            changes = resource_changes.between(step.old, step.new, step.changed_inputs)
            yield Item(
                kind=ItemKind.RESOURCE,
                name=step.name,
                action=step.action,
                summary=step.type,
                changes=changes if step.new else (),
            )


def _sides(steps: Sequence[PreviewStep]) -> tuple[Props, Props]:
    """Returns the old and the new inputs of a resource that exists once on each phone."""
    changing_first = sorted(steps, key=lambda step: step.action is not PlanAction.CHANGE)
    empty: Props = {}
    return (
        next((step.old for step in changing_first if step.old), empty),
        next((step.new for step in changing_first if step.new), empty),
    )


def _action(old: object, new: object) -> PlanAction:
    return PlanAction.CHANGE if old and new else PlanAction.ADD if new else PlanAction.REMOVE


def _texts(values: Mapping[str, Any]) -> dict[str, str | None]:
    texts = {key: as_text(value) for key, value in values.items()}
    return {key: text and typed_passwords.masked(text) for key, text in texts.items()}


def _is_expiry_applied(swarm: PreviewStep) -> bool:
    sides = (section(props, "settings") for props in (swarm.old, swarm.new))
    old, new = (settings.get("certificate_expiry") for settings in sides)
    return old == new and bool(swarm.outputs.get("is_expiry_applied"))


def _swarm(props: Props) -> Props:
    def duration(key: str) -> str:
        # If a password such as 0000 is a part of the text, Pulumi has hidden that part.
        nanoseconds: str = props["settings"][key]
        return format_exact_duration(int(nanoseconds)) if nanoseconds.isdecimal() else SECRET

    return {
        "heartbeat": duration("heartbeat"),
        "certificateExpiry": duration("certificate_expiry"),
        "tokenEpoch": props.get("token_epoch"),
        "task history": task_history(props["settings"]),
    }


def _backup(props: Props) -> Props:
    places: list[str] | str = props.get("places", [])
    return {
        "every": format_exact_duration(int(props["every"]) * SECOND),
        "keep": props.get("keep"),
        "copies": props.get("copies"),
        "places": places if isinstance(places, str) else _listed(places, props.get("targets", 0)),
    }


def _listed(places: Sequence[str], targets: float) -> list[str]:
    """Returns the destinations of ``backup.to``. Other phones have their own items in the plan."""
    return [
        place.partition(_PHONE)[0]
        for at, place in enumerate(places)
        if at < targets or _PHONE not in place
    ]


def _fewer_copies(steps: Sequence[PreviewStep]) -> Iterator[str]:
    phones: dict[tuple[int, int], list[str]] = {}
    for step in steps:
        if (
            step.old
            and step.new
            and step.new.get("targets")
            and step.new["copies"] < step.old["copies"]
        ):
            counts = int(step.new["copies"]), int(step.old["copies"])
            phones.setdefault(counts, []).append(step.name.removesuffix("-copies"))
    for (new, old), names in sorted(phones.items()):
        yield (
            f"volumes on {', '.join(sorted(names, key=natural))} get "
            f"{f'fewer copies, {new} instead of {old}' if new else 'NO backups'}; "
            "for more, add destinations to backup.to"
        )


def _registry(props: Props) -> Props:
    return {
        "name": props.get("name"),
        "cacheSize": f"{props['cache_mb']}M" if props.get("cache_mb") else None,
        "upstream": props.get("upstream"),
    }


def _firewall(props: Props) -> Props:
    return {"Swarm's ports and the registry admit": ["the lab's phones", *props.get("others", ())]}


def _encryption(props: Props) -> Props:
    return {
        "WireGuard encrypts the traffic among": "the lab's phones",
        "traffic stays unencrypted with": props.get("others") or None,
    }


def _failover(props: Props) -> Props:
    stacks = section(props, "stacks")
    return {f"size of {name}": f"{stacks[name]['megabytes']}M" for name in sorted(stacks)}


# By resource type: the key in the lab's config file, and a function that extracts its values.
_SETTINGS: Final[Mapping[str, tuple[str, Callable[[Props], Props]]]] = {
    "SwarmInit": ("swarm", _swarm),
    "PhonesOnly": ("firewall", _firewall),
    "Encryption": ("encryption", _encryption),
    "Registry": ("registry", _registry),
    "Copies": ("backup", _backup),
    "Failover": ("failover", _failover),
    "FloatingAddress": ("floatingAddress", lambda props: {"address": props.get("address")}),
    "ProxySite": ("names", lambda props: {"address": props.get("address")}),
    "Acme": ("acme", lambda props: {k.lower(): v for k, v in section(props, "settings").items()}),
}
# By resource type: the input that identifies cloudlet's own program for the setting.
_PROGRAMS: Final = {
    "Registry": "version",
    "Copies": "scripts",
    "Failover": "scripts",
    "Acme": "script",
}
# These are created and deleted with the phones or hostnames, which have their own items.
_IMPLIED: Final = ("SwarmInit", "ProxySite")
