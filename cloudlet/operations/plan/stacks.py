"""Describes how `up` would change Swarm stacks, services, networks and volumes. Does no I/O."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, cast

from cloudlet.pulumi_run.events import section
from components.base.redaction import SECRET
from components.compose.folders.data_folders import RELEASE_LABEL
from components.compose.identifiers import OWNER_STOPPED_LABEL
from components.project.plan_data import FIRST_SPEC, SERVICE_PLAN, ServicePlan
from components.services.specs.drift import touches
from components.services.specs.spec_changes import NEW_SECRET, hides_replicas

from . import builds, evictions
from .events import PreviewStep, Props, as_text, natural
from .model import Effect, Item, ItemKind, PlanAction, ValueChange

_NO_PLAN: Final = ServicePlan(changes=[], remarks=[], edited=[])
# Swarm keeps the tasks for a change of these keys.
_WITHOUT_RESTART: Final = frozenset({"depends_on", "deploy.placement"})


def items(steps: Sequence[PreviewStep]) -> Iterator[Item]:
    """Yields an entry of the `up` preview for each Swarm stack that is added, changed or removed,
    followed by the entries for its changed services, networks and volumes."""
    phones = sum(
        step.type == "Membership" and step.action is not PlanAction.REMOVE for step in steps
    )
    volumes = [*_volumes(steps)]
    images = [step for step in steps if step.type == "BuiltImage"]
    for stack in (step for step in steps if step.type == "Stack"):
        stack_steps = [
            step for step in steps if step.parent == ("Stack", stack.name) and not step.is_users
        ]
        parts = [
            *_services(stack_steps, stack.name, phones, images),
            *(() if stack.action else _networks(stack_steps, stack.name)),
            *(volume for volume in volumes if volume.stack == stack.name),
        ]
        if parts or stack.action:
            yield Item(
                kind=ItemKind.STACK, name=stack.name, action=stack.action or PlanAction.CHANGE
            )
            yield from parts


def _services(
    steps: Sequence[PreviewStep], stack: str, phones: int, images: Sequence[PreviewStep]
) -> Iterator[Item]:
    """Yields an entry for each service that the ``steps`` of one stack affect. ``images``
    are the builds of all stacks."""
    checks = [step for step in steps if step.type == "Compatibility"]
    rollouts = [step for step in steps if step.type == "Rollout"]
    users_service_changes = any(rollout.action and not _is_filler(rollout) for rollout in rollouts)
    backed_up = _backed_up(rollouts)
    for rollout in rollouts:
        comes_or_goes = rollout.action in (PlanAction.ADD, PlanAction.REMOVE)
        if _is_filler(rollout) and comes_or_goes and users_service_changes:
            # The rows of a folder's services show its new version.
            continue
        name = rollout.name.removeprefix(f"{stack}-").removesuffix("-rollout")
        action = rollout.action or PlanAction.CHANGE
        bare = Item(kind=ItemKind.SERVICE, name=name, stack=stack, action=action)
        eligible = sum(evictions.eligible_count(check, name) for check in checks)
        item = _service(rollout, bare, eligible or phones, images)
        if backed_up and action is PlanAction.CHANGE and _is_stopped_for_backup(rollout):
            item = _with_backup(item or bare, backed_up)
        # A change of a phone can evict even a service that does not change itself.
        if action is PlanAction.CHANGE and (lost := _lost_phones(rollout, name, checks)):
            yield _with_eviction(item or bare, lost)
        elif item:
            yield item


def _backed_up(rollouts: Sequence[PreviewStep]) -> Sequence[str]:
    """Returns the volumes that a stack's new image makes `up` back up."""
    for rollout in rollouts:
        edited = section(rollout.new, SERVICE_PLAN).get("edited", ())
        if "image" in edited and "built" not in rollout.new:
            return rollout.new.get("backed_up", ())
    return ()


def _is_stopped_for_backup(rollout: PreviewStep) -> bool:
    """Returns whether the service runs before and after this `up`."""
    runs = all(_replicas(props) != 0 for props in (rollout.outputs, rollout.new))
    return runs and "job" not in rollout.new and not _is_filler(rollout)


def _with_backup(item: Item, volumes: Sequence[str]) -> Item:
    remark = f"stops while {', '.join(volumes)} {'is' if len(volumes) == 1 else 'are'} backed up"
    return replace(item, remarks=(*item.remarks, remark), effects=(Effect.PAUSE,))


def _is_filler(rollout: PreviewStep) -> bool:
    """Returns whether this is cloudlet's own service that puts a folder's files on the phones."""
    return RELEASE_LABEL in section(rollout.new or rollout.old, "spec", "Labels")


def _lost_phones(rollout: PreviewStep, service: str, checks: Sequence[PreviewStep]) -> list[str]:
    """Returns the phones that the service's tasks may have to leave."""
    if "job" in rollout.new or _replicas(rollout.new) == 0:
        return []
    return [phone for check in checks for phone in evictions.lost_phones(check, service)]


def _with_eviction(item: Item, phones: Sequence[str]) -> Item:
    return replace(
        item,
        remarks=(*item.remarks, f"may no longer run on {', '.join(phones)}"),
        effects=item.effects or (Effect.MAY_MOVE,),
    )


def _service(
    rollout: PreviewStep, item: Item, phones: int, images: Sequence[PreviewStep]
) -> Item | None:
    """Fills a service's ``item`` with its changes. Returns None if there is nothing to show."""
    if rollout.action is None:
        return None
    if rollout.action is PlanAction.REMOVE:
        return replace(item, effects=(Effect.STOP,))
    plan = cast("ServicePlan", section(rollout.new, SERVICE_PLAN) or _NO_PLAN)
    changes = [
        builds.named(ValueChange(str(key), old, new), rollout, images)
        for key, old, new in plan["changes"]
    ]
    if scaling := _replicas_change(rollout):
        changes.append(scaling)
    if rollout.action is PlanAction.ADD:
        return replace(item, summary=_summary(changes), changes=tuple(changes))

    remarks = [*plan["remarks"]]
    if any(change.key == "image" for change in changes):
        remarks += builds.changed_files(rollout, images)
    edited = {*plan["edited"], *rollout.outputs.get("drifted_keys", ())}
    if "spec" in rollout.new and "spec" not in rollout.outputs:
        remarks.append(FIRST_SPEC)
        edited.add("ForceUpdate")
    if "drift" in rollout.outputs:
        remarks.append("is repaired")
    handover = section(rollout.new, "handover")
    if handover.get("pauses"):
        remarks.append("stops for a handover")
    elif handover.get("is_forced") and not changes:
        remarks.append("restarts if its stack's new form, a new network or a handover needs that")
    if not changes and not remarks:
        if edited:
            remarks.append(f"cloudlet's own part of {', '.join(sorted(edited))} changes")
        elif rollout.action is PlanAction.CHANGE:
            return None
    effect = _effect(rollout, edited, phones)
    return replace(
        item, changes=tuple(changes), remarks=tuple(remarks), effects=(effect,) if effect else ()
    )


def _replicas_change(rollout: PreviewStep) -> ValueChange | None:
    # After a refresh, the outputs have the replica count that somebody set by hand.
    old, new = _replicas(rollout.outputs), _replicas(rollout.new)
    if old == new:
        return None
    if rollout.action is not PlanAction.ADD and None in (old, new):
        # A global service has no count to compare.
        return None
    if not hides_replicas(rollout.old, rollout.new):
        return ValueChange("replicas", as_text(old), as_text(new))
    if old is None:
        return ValueChange("replicas", None, SECRET)
    return ValueChange("replicas", SECRET, NEW_SECRET)


def _replicas(props: Props) -> int | None:
    count = props.get("replicas", -1)
    return int(count) if count >= 0 else None


def _summary(changes: Sequence[ValueChange]) -> str:
    new = {change.key: change.new for change in changes}
    words = [
        new.get("image"),
        new.get("mode") if new.get("mode") != "replicated" else "",
        _when_it_runs(new),
        f"ports {new['ports']}" if "ports" in new else "",
    ]
    return ", ".join(word for word in words if word)


def _when_it_runs(new: Mapping[str, str | None]) -> str:
    if "stopped" in new:
        return "stopped"
    if "schedule" in new:
        return f"runs at {new['schedule']} ({new['schedule.timezone']})"
    return f"{new['replicas']} replicas" if new.get("replicas", "1") != "1" else ""


def _effect(rollout: PreviewStep, edited: set[str], phones: int) -> Effect | None:
    old, new = _replicas(rollout.outputs), _replicas(rollout.new)
    if OWNER_STOPPED_LABEL in section(rollout.old, "spec", "Labels"):
        return None
    if OWNER_STOPPED_LABEL in section(rollout.new, "spec", "Labels"):
        return Effect.STOP
    if 0 in (old, new):
        return Effect.STOP if old != 0 else None
    if section(rollout.new, "handover").get("pauses"):
        return Effect.RUN_AGAIN if "job" in rollout.new else Effect.PAUSE
    keys = edited - _WITHOUT_RESTART
    is_replaced = rollout.action is PlanAction.REPLACE
    restarts = is_replaced or touches(keys, "TaskTemplate") or touches(keys, "EndpointSpec")
    if not restarts:
        return Effect.MAY_MOVE if "deploy.placement" in edited else None
    if "job" in rollout.new:
        return Effect.RUN_AGAIN
    policy = section(rollout.new, "spec", "UpdateConfig")
    tasks = min(old or phones, new or phones)
    at_once = policy.get("Parallelism", 1) or tasks
    # A secret number arrives as its mask.
    is_all = isinstance(at_once, str) or at_once >= tasks
    starts_first = policy.get("Order") == "start-first" or rollout.new.get("may_start_first")
    stops_all = is_all and not starts_first
    return Effect.PAUSE if is_replaced or stops_all else Effect.RESTART


def _networks(steps: Sequence[PreviewStep], stack: str) -> Iterator[Item]:
    for step in steps:
        if step.type == "docker:index/network:Network" and step.action:
            name = str(step.inputs.get("name", step.name))
            yield Item(kind=ItemKind.NETWORK, name=name, stack=stack, action=step.action)


def _volumes(steps: Sequence[PreviewStep]) -> Iterator[Item]:
    """Yields a preview entry for each volume that services start to mount, or no longer mount."""
    checks = [step for step in steps if step.type == "Compatibility"]
    # A component's name may differ from that of its stack in Docker.
    components = {
        side.get("stack"): check.parent[1] for check in checks for side in (check.old, check.new)
    }
    for step in (step for step in steps if step.type == "Volumes"):
        old, new = _stacks_by_volume(step.old), _stacks_by_volume(step.new)
        homes = section(step.outputs, "homes")
        for name in sorted(old.keys() ^ new.keys(), key=natural):
            stack = components.get((old | new)[name], (old | new)[name])
            rollouts = [
                other
                for other in steps
                if other.type == "Rollout" and other.parent == ("Stack", stack)
            ]
            # A volume may also gain or lose its primary phone while a service keeps using it.
            if any(
                _may_mount(rollout.old if name in new else rollout.new, name)
                for rollout in rollouts
            ):
                continue
            home = as_text(homes.get(name))
            if name in new:
                yield Item(
                    kind=ItemKind.VOLUME,
                    name=name,
                    stack=stack,
                    action=PlanAction.ADD,
                    summary=f"has data on {home}" if home else "",
                )
            else:
                yield Item(
                    kind=ItemKind.VOLUME,
                    name=name,
                    stack=stack,
                    action=PlanAction.REMOVE,
                    summary=f"no longer used; its data stays on {home or 'its phone'}",
                    effects=(Effect.DATA_STAYS,),
                )


def _may_mount(rollout: Props, volume: str) -> bool:
    """Returns whether the service spec in the inputs of a ``Rollout`` resource mounts the volume;
    True if the inputs lack a spec, as in cloudlet's first release."""
    if "spec" not in rollout:
        return bool(rollout)
    container = section(rollout, "spec", "TaskTemplate", "ContainerSpec")
    mounts: list[Props] | str = container.get("Mounts", [])
    return not isinstance(mounts, str) and any(mount.get("Source") == volume for mount in mounts)


def _stacks_by_volume(props: Props) -> dict[str, str]:
    groups: list[Mapping[str, Any]] | str = props.get("groups", [])
    if isinstance(groups, str):
        return {}
    return {volume: group["stack"] for group in groups for volume in group["volumes"]}
