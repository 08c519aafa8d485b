"""Applies to a stack's services what ``Pulumi.<lab>.yaml`` sets for all of them."""

from dataclasses import replace

from .model import Resources, StackSpec


def with_limits(spec: StackSpec, limits: Resources) -> StackSpec:
    """Applies each of the memory, CPU and pid ``limits`` to the services that do not set it."""
    services = {
        key: replace(service, resources=_limited(service.resources, limits))
        for key, service in spec.services.items()
    }
    return replace(spec, services=services)


def with_timezone(spec: StackSpec, zone: str) -> StackSpec:
    """Sets ``TZ`` to ``zone`` in each service where it is missing or empty (from ``TZ: ${TZ}``).
    A schedule without a time zone gets ``zone``, too."""
    services = {
        key: replace(
            service,
            environment={**service.environment, "TZ": service.environment.get("TZ") or zone},
            schedule=service.schedule
            and replace(service.schedule, timezone=service.schedule.timezone or zone),
        )
        for key, service in spec.services.items()
    }
    exceptions = ", ".join(
        key for key, service in services.items() if service.environment["TZ"] != zone
    )
    note = f"stacks.{spec.name}: services that keep their own TZ in place of timezone: {exceptions}"
    return replace(spec, services=services, notes=(*spec.notes, note) if exceptions else spec.notes)


def as_stopped(spec: StackSpec) -> StackSpec:
    """Returns the stack with services that exist in the swarm, but run no task."""
    services = {key: replace(service, stopped=True) for key, service in spec.services.items()}
    return replace(spec, services=services)


def _limited(resources: Resources, limits: Resources) -> Resources:
    return replace(
        resources,
        limit_memory=_limit(resources.limit_memory, limits.limit_memory, resources.reserve_memory),
        limit_nano_cpus=_limit(
            resources.limit_nano_cpus, limits.limit_nano_cpus, resources.reserve_nano_cpus
        ),
        limit_pids=resources.limit_pids or limits.limit_pids,
    )


def _limit(of_service: int | None, of_stack: int | None, reserved: int | None) -> int | None:
    return of_service if of_service or not of_stack else max(of_stack, reserved or 0)
