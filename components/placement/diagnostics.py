"""Finds errors and warnings in the stacks that :func:`pipeline.place` returns. Does no I/O."""

from collections import Counter
from collections.abc import Collection, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from components.compose import Service, StackSpec, storage
from components.compose.folders.data_folders import DataFolder, FolderRole
from components.compose.identifiers import (
    LEAVES_VOLUME_LABEL,
    ONE_TASK_LABEL,
    ONE_WRITER_LABEL,
    PHONE_LABEL,
)
from components.compose.model import services_by_name
from components.compose.report import one_line

from .constraints import NODE_LABEL, Node, candidates, suggest_constraint
from .groups import meets, volume_groups
from .pipeline import Ingress, has_data, is_single_task, wants_one_writer
from .shared_data import may_be_only_read


def errors(stacks: Collection[StackSpec], ingress: Ingress, nodes: Sequence[Node]) -> list[str]:
    """Returns an error for each service that can never run as its compose file specifies."""
    return [
        *(line for spec in stacks for line in _replicas_on_one_port(spec, ingress)),
        *_conflicting_constraints(stacks, nodes),
    ]


def warnings(spec: StackSpec, ingress: Ingress, nodes: Sequence[Node]) -> list[str]:
    """Returns the stack's placement warnings, such as for a service that no phone may run."""
    few = {
        spec.services[name].placement.constraints: line
        for name, needed in spec.phones_needed.items()
        if (line := _too_few_phones(spec.services[name], needed, nodes))
    }
    return [
        *_misses_floating_address(spec, ingress),
        *(f"stacks.{spec.name}: {line}" for line in few.values()),
        *_unschedulable(spec, nodes, reported=few),
        *_without_effect(spec, nodes),
        *_too_many_replicas(spec, nodes),
        *_unpinned_data(spec, nodes),
        *_duplicate_host_ports(spec),
        *_jobs_that_may_fill_a_disk(spec),
    ]


def with_notes(stacks: Mapping[str, StackSpec], nodes: Collection[Node]) -> dict[str, StackSpec]:
    """Returns the stacks with a note for each group of volumes that keeps tasks together."""
    if len(nodes) <= 1:
        return dict(stacks)
    noted, services = dict(stacks), services_by_name(stacks)
    crowded: set[str] = set()
    for group in volume_groups(stacks.values()):
        spec = noted[group.stack]
        folders = {
            folder.volume: folder for folder in spec.data_folders if folder.volume in group.volumes
        }
        # A folder's filler has its volume's name.
        counts = {
            name: services[name][1].replicas for name in sorted(group.services.keys() - folders)
        }
        if sum(counts.values()) > 1:
            # The user has written none of these volumes' names.
            paths = {
                mount.source: f"the files in {mount.target}"
                for name in counts
                for mount in services[name][1].mounts
                if storage.is_image_volume(services[name][1], mount)
            }
            known = paths | {volume: folder.path for volume, folder in folders.items()}
            named = (known.get(volume, volume) for volume in sorted(group.volumes))
            names = ", ".join(dict.fromkeys(named))
            users = ", ".join(
                f"all replicas of {name}" if counts[name] > 1 else name for name in counts
            )
            note = f"stacks.{spec.name}: {users} run on one phone, because of {names}"
            # The label covers all of a service's volumes.
            if paths.keys() >= group.volumes.keys():
                label = f'{LEAVES_VOLUME_LABEL}: "true" under deploy.labels'
                note += f". If such files may be lost, write {label}"
            noted[group.stack] = replace(spec, notes=(*spec.notes, one_line(note)))
            if any(may_be_only_read(folder, spec) for folder in folders.values()):
                crowded.add(group.stack)
    for name in crowded:
        spec = noted[name]
        read = (folder for folder in spec.data_folders if may_be_only_read(folder, spec))
        advice = sorted(_unpinning_note(name, folder) for folder in read)
        noted[name] = replace(spec, notes=(*spec.notes, *advice))
    return noted


def _unpinning_note(stack: str, folder: DataFolder) -> str:
    """Names one of the folder's mounts. Unlike ``:ro``, a role also changes a deployed mirror. The
    note has one line, because Pulumi's log prints further lines only at the end of a run."""
    return one_line(
        f"stacks.{stack}: if services only read {folder.path}, it need not keep them on one phone; "
        f"to make all its mounts read-only, write this at {folder.mount.place}: "
        f"{folder.mount_line(FolderRole.RELEASE)}"
    )


def writers_across_stacks(stacks: Collection[StackSpec], nodes: Sequence[Node]) -> Iterator[str]:
    """Yields a warning for each service that may write to the same local files as a service of a
    different stack. cloudlet prevents concurrent writers only among the tasks of one service."""
    services = [(spec.name, service) for spec in stacks for service in spec.services.values()]
    # An external volume appears to be local; only the stack that defines it has its driver.
    not_local = {
        mount.source
        for _, service in services
        for mount in service.mounts
        if not storage.is_local_data(mount)
    }
    writers: dict[str, list[tuple[str, Service]]] = {}
    for stack, service in services:
        if not wants_one_writer(service):
            continue
        for source in storage.writable_sources(service):
            if source not in not_local and not storage.is_private_name(source):
                writers.setdefault(source, []).append((stack, service))
    for source, sharing in writers.items():
        for stack, service in sharing:
            others = [
                f"{its_stack}_{other.name}"
                for its_stack, other in sharing
                if its_stack != stack and _may_share_a_phone(service, other, nodes)
            ]
            if others:
                yield (
                    f"stacks.{stack}: services.{service.name}: this service and "
                    f"{', '.join(others)} can write to {source} at the same time. That destroys a "
                    "database. Add :ro to the mount of a service that only reads; or, if a service "
                    f'is made for this, write {ONE_WRITER_LABEL}: "false" under its deploy.labels'
                )


def _may_share_a_phone(one: Service, other: Service, nodes: Sequence[Node]) -> bool:
    both = (*one.placement.constraints, *other.placement.constraints)
    return any(meets(node, both) for node in nodes)


def _replicas_on_one_port(spec: StackSpec, ingress: Ingress) -> list[str]:
    return [
        f"stacks.{spec.name}: services.{service.name}: with routing: host, only one task can "
        f"publish its ports, on {ingress.entry_phone}, but the service has {service.replicas}. "
        "Write replicas: 1; or mode: global, and each phone publishes the ports at its own "
        "address; or publish the ports of another service that forwards to this one"
        for service in _on_entry_phone(spec, ingress)
        if service.replicas > 1
    ]


def _misses_floating_address(spec: StackSpec, ingress: Ingress) -> Iterator[str]:
    if not ingress.entry_moves:
        return
    for service in _on_entry_phone(spec, ingress):
        if has_data(service):
            data = "folder" if service.pinned_folders else "volume"
            reason = f"its {data} is on {ingress.entry_phone}"
        elif is_single_task(service):
            reason = f"it runs on one manager only, because of its label {ONE_TASK_LABEL}"
        else:
            continue
        yield (
            f"stacks.{spec.name}: services.{service.name}: {reason}, so its "
            f"ports do not answer at the floating address while another phone has that address"
        )


def _on_entry_phone(spec: StackSpec, ingress: Ingress) -> list[Service]:
    """Returns the services whose ports only one phone, the lab's ingress phone, publishes."""
    services = spec.services.values() if ingress.routing == "host" else ()
    return [service for service in services if service.ports and service.mode == "replicated"]


def _duplicate_host_ports(spec: StackSpec) -> Iterator[str]:
    for service in spec.services.values():
        targets = (
            f"{port.target}/{port.protocol}" for port in service.ports if port.mode == "host"
        )
        for target, count in Counter(targets).items():
            if count > 1:
                yield (
                    f"stacks.{spec.name}: services.{service.name}.ports: {count} ports lead to "
                    f"port {target}, but with mode: host or routing: host Docker opens only one of "
                    "them; remove the others"
                )


def _jobs_that_may_fill_a_disk(spec: StackSpec) -> Iterator[str]:
    """Yields only a warning, because a changed restart policy would run a completed job again."""
    for service in spec.services.values():
        retries_forever = service.restart.condition != "none" and not service.restart.max_attempts
        if service.mode.endswith("-job") and retries_forever:
            yield (
                f"stacks.{spec.name}: services.{service.name}: if this job keeps failing, it fills "
                "the phone's disk, because Swarm keeps the container of every attempt; write "
                "deploy.restart_policy.max_attempts"
            )


def _conflicting_constraints(stacks: Iterable[StackSpec], nodes: Sequence[Node]) -> Iterator[str]:
    for group in volume_groups(stacks):
        each_runs = all(
            any(meets(node, constraints) for node in nodes)
            for constraints in group.services.values()
        )
        if each_runs and all(map(group.unmet_constraint, nodes)):
            needs = "; ".join(
                f"{name} needs {', '.join(constraints)}"
                for name, constraints in group.services.items()
                if constraints
            )
            yield (
                f"stacks.{group.stack}: {group.users} share {group.label}, but no phone may run "
                f"all of them ({needs}). Change the constraints; or, for a service that needs no "
                f'shared data, write {LEAVES_VOLUME_LABEL}: "yes" under deploy.labels'
            )


def _unpinned_data(stack: StackSpec, nodes: Sequence[Node]) -> Iterator[str]:
    for service in stack.services.values():
        if service.pinned_volumes or service.pinned_folders or not storage.needs_its_data(service):
            continue
        data = storage.writable_sources(service)
        if data and len(candidates(service.placement, nodes) or ()) > max(service.replicas, 1):
            remedy = (
                f"write constraints that only {service.replicas} phones meet"
                if service.replicas > 1
                else "use a plain named volume, or write the constraint "
                f"node.labels.{PHONE_LABEL} == <the phone with the data>"
            )
            yield (
                f"stacks.{stack.name}: services.{service.name}: each phone has its own "
                f"{', '.join(data)}, so a task that Swarm moves leaves its data behind; {remedy}"
            )


def _unschedulable(
    spec: StackSpec, nodes: Sequence[Node], *, reported: Container[tuple[str, ...]]
) -> Iterator[str]:
    for service in spec.services.values():
        constraints = service.placement.constraints
        wanted = service.mode == "global" or service.replicas
        if wanted and constraints not in reported and candidates(service.placement, nodes) == []:
            remedy = "write availability: active for at least one phone"
            if constraints:
                remedy = (
                    _did_you_mean(constraints, nodes)
                    or "change the constraints or the phones' labels"
                )
            yield (
                f"stacks.{spec.name}: services.{service.name}: no phone meets the service's "
                f"constraints ({', '.join(constraints) or 'all are drained'}), so the service will "
                f"not run; {remedy}"
            )


def _too_many_replicas(spec: StackSpec, nodes: Iterable[Node]) -> Iterator[str]:
    """Yields a warning for each service with more replicas than its phones may run. Drained phones
    count, because draining is temporary."""
    all_nodes = [replace(node, availability="active") for node in nodes]
    for service in spec.services.values():
        most = service.placement.max_replicas_per_node
        where = candidates(service.placement, all_nodes) if most else None
        if where and service.mode == "replicated" and service.replicas > most * len(where):
            yield (
                f"stacks.{spec.name}: services.{service.name}: with max_replicas_per_node: {most}, "
                f"only {most * len(where)} of its {service.replicas} tasks can run; write "
                f"replicas: {most * len(where)}, or a higher max_replicas_per_node"
            )


def _without_effect(spec: StackSpec, nodes: Sequence[Node]) -> Iterator[str]:
    """Yields a warning for each misspelt label or value in a ``!=`` constraint or a ``spread``,
    which Swarm silently ignores."""
    for service in spec.services.values():
        excluded = [
            constraint for constraint in service.placement.constraints if "!=" in constraint
        ]
        for word in (*excluded, *service.placement.spread):
            if hint := _did_you_mean([word], nodes):
                yield (
                    f"stacks.{spec.name}: services.{service.name}: {word} has no effect, because "
                    f"no phone has this label or value; {hint}"
                )


def _did_you_mean(constraints: Iterable[str], nodes: Sequence[Node]) -> str:
    near = next(
        filter(None, (suggest_constraint(constraint, nodes) for constraint in constraints)), ""
    )
    return near and f"did you mean {near}?"


def _too_few_phones(service: Service, needed: int, nodes: Iterable[Node]) -> str:
    """Returns a warning if fewer than ``needed`` phones meet the service's placement constraints,
    and otherwise an empty string. Drained phones count, because draining is temporary."""
    all_nodes = [replace(node, availability="active") for node in nodes]
    allowed = candidates(service.placement, all_nodes)
    if allowed is None or len(allowed) >= needed:
        return ""
    constraints = service.placement.constraints
    labels = {
        key.strip(): value.strip()
        for constraint in constraints
        for key, equal, value in (constraint.removeprefix(NODE_LABEL).partition("=="),)
        if equal and constraint.startswith(NODE_LABEL)
    }
    what, remedy = f" that meet {', '.join(constraints)}" if constraints else "", "add"
    if labels and len(labels) == len(constraints):
        what = f" with the label {' and '.join(f'{key}={labels[key]}' for key in labels)}"
        written = ", ".join(f'{key}: "{value}"' for key, value in labels.items())
        remedy = f"write labels: {{{written}}} for"
    missing = needed - len(allowed)
    names = f" ({', '.join(node.name for node in allowed)})" if allowed else ""
    remedy = f"{remedy} {missing} more phone{'s' if missing > 1 else ''}"
    return (
        f"services.{service.name}: needs {needed} phones{what}, but the lab has "
        f"{len(allowed) or 'none'}{names}; {_did_you_mean(constraints, all_nodes) or remedy}"
    )
