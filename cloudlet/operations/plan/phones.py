"""Describes the changes that `up` would make to phones, from Pulumi's preview. Does no I/O."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

from cloudlet.pulumi_run.events import section
from components.base.redaction import SECRET
from components.compose.identifiers import ARCHITECTURE_LABEL, PHONE_LABEL
from components.phones import daemon_json
from components.services.specs.spec_changes import NEW_SECRET, NOT_KNOWN_YET
lazy from components.phones import admission, settings_text, stock_pin

from .events import PreviewStep, Props, as_text
from .model import Effect, Item, ItemKind, PlanAction, ValueChange, compare

# Maps each property of an SSH host to its key in the lab's config file.
_LOGIN: Final = {
    "host": "ssh.host",
    "port": "ssh.port",
    "user": "ssh.user",
    "key_file": "ssh.privateKeyFile",
    "host_key": "hostKey",
}
# Resources whose changes follow from other resources, or that report their own repairs.
_QUIET_PARTS: Final = ("contact", "facts", "condition", "membership", "wifi-joined", "phones-only")
_Settings = Mapping[str, str | None]


def items(steps: Sequence[PreviewStep], *, cleaned: Collection[str]) -> Iterator[Item]:
    """Yields an entry of the `up` preview for each phone that is added, changed or removed.
    ``cleaned`` has the phones for which the ``cleanup`` of the last `up` still counts."""
    parts: dict[str, dict[str, PreviewStep]] = {
        step.name: {} for step in steps if step.type == "Phone"
    }
    for step in steps:
        kind, owner = step.parent
        if kind == "Phone" and owner in parts and not step.is_users:
            parts[owner][step.name.removeprefix(f"{owner}-")] = step
        elif step.type == "Membership" and (name := step.name.removeprefix(f"{owner}-")) in parts:
            parts[name]["membership"] = step
    swarm = next((step for step in steps if step.type == "SwarmInit"), None)
    for phone in (step for step in steps if step.type == "Phone"):
        if phone.action is PlanAction.REMOVE:
            old = _old_settings(phone.name, parts[phone.name], swarm)
            yield _removed(phone.name, old, may_delete_volumes=phone.name in cleaned)
        elif item := _item(phone, parts[phone.name], swarm):
            yield item


def _item(
    phone: PreviewStep, parts: Mapping[str, PreviewStep], swarm: PreviewStep | None
) -> Item | None:
    old = _old_settings(phone.name, parts, swarm)
    new = _new_settings(phone.name, parts, swarm)
    if phone.action is PlanAction.ADD:
        return _added(phone.name, new)
    changes = _changes(old, new, parts)
    remarks = tuple(_remarks(changes, parts))
    if not changes and not remarks:
        return None
    return Item(
        kind=ItemKind.PHONE,
        name=phone.name,
        action=PlanAction.CHANGE,
        changes=changes,
        remarks=remarks,
        effects=tuple(_effects(changes, parts)),
    )


def _added(name: str, settings: _Settings) -> Item:
    return Item(
        kind=ItemKind.PHONE,
        name=name,
        action=PlanAction.ADD,
        summary=_summary(settings),
        changes=compare({}, {key: value for key, value in settings.items() if _is_of_phone(key)}),
    )


def _removed(name: str, settings: _Settings, *, may_delete_volumes: bool) -> Item:
    deletes_volumes = may_delete_volumes and "volumes" in (settings["cleanup"] or "")
    return Item(
        kind=ItemKind.PHONE,
        name=name,
        action=PlanAction.REMOVE,
        summary=_summary(settings),
        effects=(Effect.DRAIN, Effect.DATA_DELETED if deletes_volumes else Effect.DATA_STAYS),
    )


def _changes(
    old: _Settings, new: _Settings, parts: Mapping[str, PreviewStep]
) -> tuple[ValueChange, ...]:
    condition = parts.get("condition")
    if condition and not section(condition.old, "programs"):
        # An older release did not record these settings, so they count as unchanged.
        unrecorded = {key: new[key] for key in section(condition.new, "programs")}
        old = {**unrecorded, **old}
    changes = compare(old, new)
    if _has_new_wifi_password(parts):
        changes += (ValueChange("wifiPassword", SECRET, NEW_SECRET),)
    return changes


def _remarks(changes: Sequence[ValueChange], parts: Mapping[str, PreviewStep]) -> Iterator[str]:
    repeated = [name for name, part in parts.items() if part.action and name not in _QUIET_PARTS]
    # A changed setting already explains why steps run again.
    if repeated and not changes:
        yield f"repeats its setup: {', '.join(repeated)}"
    if any(_loses_key(part) for part in parts.values()):
        yield "logs in through an agent from now on, so no SSH key stays in the Pulumi state"
    membership = parts.get("membership")
    if membership and membership.action in (PlanAction.ADD, PlanAction.REPLACE):
        yield "joins the swarm again"
    if _is_repaired(parts.get("condition")):
        yield "is repaired"
    if condition := parts.get("condition"):
        yield from _login_remarks(condition)


def _login_remarks(condition: PreviewStep) -> Iterator[str]:
    """Compares with the outputs, because the inputs also change while a phone is off."""
    if condition.action is not PlanAction.CHANGE:
        return
    old, new = map(admission.Admission.from_inputs, (condition.outputs, condition.new))
    if new.cable_only and not old.cable_only:
        yield admission.CLOSES
    if condition.new.get("replaces_pin") is True and not condition.outputs.get("replaces_pin"):
        yield stock_pin.PLANNED


def _loses_key(part: PreviewStep) -> bool:
    """Returns whether this is a command of a release that stored the SSH key in its inputs."""
    return "create" in part.old and "update" not in part.old and "update" in part.new


def _old_settings(
    phone: str, parts: Mapping[str, PreviewStep], swarm: PreviewStep | None
) -> _Settings:
    props = {name: part.old for name, part in parts.items()}
    if "membership" in parts:
        # After a refresh, the outputs include manual changes.
        props["membership"] = parts["membership"].outputs
    # In a comparison with a commit, the old side is a preview, too.
    is_preview = section(props, "membership").get("labels") == NOT_KNOWN_YET
    if swarm and is_preview:
        return _settings(props, section(swarm.old, "members", phone))
    return _settings(props, {})


def _new_settings(
    phone: str, parts: Mapping[str, PreviewStep], swarm: PreviewStep | None
) -> _Settings:
    props = {name: part.new for name, part in parts.items()}
    return _settings(props, section(swarm.new, "members", phone) if swarm else {})


def _settings(parts: Mapping[str, Props], member: Props) -> dict[str, str | None]:
    """Returns a phone's settings by name, from its Pulumi resources' inputs. Node labels come from
    ``member``, its entry in the swarm resource, as a preview may not know the computed labels."""
    membership, condition = section(parts, "membership"), section(parts, "condition")
    login, wifi = section(parts, "contact", "phone"), section(condition, "wifi_settings")
    labels = section(member or membership, "labels")
    admission = section(condition, "admission")
    settings: dict[str, object] = {
        "name": login.get("name"),
        "role": membership.get("role"),
        "address": condition.get("address"),
        "availability": membership.get("availability"),
        **{
            f"labels.{key}": labels[key] or '""'
            for key in sorted(labels.keys() - {PHONE_LABEL, ARCHITECTURE_LABEL})
        },
        **{key: login.get(name) for name, key in _LOGIN.items()},
        "ssh.allowPasswords": admission.get("passwords", "anywhere"),
        **_prefixed("ssh.admins.", section(admission, "admins")),
        **_prefixed("wifi.", wifi),
        "graphicalInterface": not parts.get("graphical-interface"),
        "open ports": section(parts, "open-ports").get("ports"),
        "ports open to the proxy": section(parts, "open-ports").get("proxied"),
        "scheduler for jobs in": section(parts, "scheduler").get("zones"),
        "cleanup": section(parts, "contact").get("cleanup"),
        **_prefixed("", section(condition, "programs")),
        **_prefixed("daemon.json ", section(condition, "daemon_keys")),
    }
    if settings["ssh.host"] == settings["address"]:
        settings["ssh.host"] = None
    return {key: as_text(value) for key, value in settings.items() if value != NOT_KNOWN_YET}


def _prefixed(prefix: str, values: Props) -> dict[str, object]:
    return {prefix + key: values[key] for key in sorted(values)}


def _is_of_phone(key: str) -> bool:
    return key in ("role", "address", "availability") or key.startswith("labels.")


def _summary(settings: _Settings) -> str:
    words = [
        f"{key.removeprefix('labels.')}={value}" if key.startswith("labels.") else value
        for key, value in settings.items()
        if value and _is_of_phone(key) and (key, value) != ("availability", "active")
    ]
    return ", ".join(words)


def _has_new_wifi_password(parts: Mapping[str, PreviewStep]) -> bool:
    """Returns whether the wifi setup command's stdin, which has the password, changes. Always False
    if the old command is from a release that also sent the script on stdin."""
    wifi, condition = parts.get("wifi"), parts.get("condition")
    if wifi is None or condition is None or "stdin" not in wifi.changed_inputs:
        return False
    digest = section(condition.old, "steps").get("wifi")
    return digest is not None and digest in wifi.old["create"]


def _is_repaired(condition: PreviewStep | None) -> bool:
    """Returns whether `up` will repair drift that a Pulumi refresh has found on a phone."""
    if condition is None or condition.action is None:
        return False
    outputs = condition.outputs
    return bool(outputs.get("logins_differ") or settings_text.differing(outputs, condition.old))


def _effects(changes: Sequence[ValueChange], parts: Mapping[str, PreviewStep]) -> Iterator[Effect]:
    new = {change.key: change.new for change in changes}
    if new.get("availability") == "drain" or "address" in new:
        yield Effect.DRAIN
    if (config := parts.get("docker-config")) and config.action is PlanAction.CHANGE:
        old, wanted = section(config.outputs, "keys"), section(config.new, "keys")
        if daemon_json.needs_restart(old, wanted):
            yield Effect.DOCKER_RESTART
    if new.get("wifi.ssid") or "wifi.static" in new or "wifiPassword" in new:
        yield Effect.RECONNECT
