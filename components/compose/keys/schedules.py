"""Reads ``x-cloudlet-schedule``, which makes a service a scheduled job."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from components.compose import cron
from components.compose.identifiers import BACKUP_LABEL
from components.compose.model import (
    Healthcheck,
    RestartPolicy,
    Schedule,
    Service,
    StackSpec,
    UpdatePolicy,
)
from components.compose.node import Fields, YamlNode
from components.compose.timezones import is_same_time, timezone_mistake
from components.compose.units import SECOND

from .deploy import duration

SCHEDULE = "x-cloudlet-schedule"
_HOW = 'write minute, hour, day, month and weekday, as in "30 3 * * *" for 3:30 each night'


def schedule_node(nodes: Sequence[YamlNode]) -> YamlNode | None:
    """Returns a service's schedule from the last of its files that has the key."""
    written = [keys[SCHEDULE] for node in nodes if SCHEDULE in (keys := node.entries())]
    return written[-1] if written else None


def as_job(service: Service, node: YamlNode) -> Service:
    """Returns the service as a job with the schedule in ``node`` (see ``services/jobs.py``)."""
    if service.mode.startswith("global") or service.replicas > 1:
        node.problem("a scheduled job runs as one task; remove deploy.mode and deploy.replicas")
    if service.replicas == 0:
        node.warn(
            "replicas: 0 does not pause a scheduled job; remove deploy.replicas, or remove this "
            "key for as long as the job must not run"
        )
    if service.ports:
        node.problem("a scheduled job cannot publish ports; remove ports from this service")
    if service.restart.condition == "on-failure":
        node.warn(
            "a failed run is not retried, because Swarm would also retry one that goes on while "
            "its phone is off the wifi; remove on-failure, and retry within the command"
        )
    return replace(
        service,
        schedule=_schedule(node),
        mode="replicated",
        replicas=1,
        restart=RestartPolicy(condition="none"),
        # Each run is an update for Swarm, which counts the end of its task as a failure.
        update=UpdatePolicy(failure_action="continue"),
        rollback=UpdatePolicy(),
        # A job often has the image of its application, whose check expects a server.
        healthcheck=Healthcheck(test=("NONE",)),
        # It may have that application's labels too, but a backup command needs a running task.
        labels={
            key: value for key, value in service.labels.items() if not key.startswith(BACKUP_LABEL)
        },
    )


def zone_warnings(spec: StackSpec) -> Iterator[str]:
    """Yields a warning about jobs with a ``TZ`` of another zone, which other schedulers follow."""
    # The value may come from an env file, so it is not shown.
    places = [
        f"{key} ({service.schedule.zone})"
        for key, service in spec.services.items()
        if service.schedule and (zone := service.environment.get("TZ"))
        if not is_same_time(zone.removeprefix(":"), service.schedule.zone)
    ]
    if places:
        yield (
            f"stacks.{spec.name}: TZ differs from the time zone in which these jobs are scheduled: "
            f"{', '.join(places)}; write the same zone as TZ and as {SCHEDULE}.timezone"
        )


def _schedule(node: YamlNode) -> Schedule:
    fields = Fields(cron=node)
    if node.is_mapping:
        fields = node.fields({"cron", "timezone", "timeout"}, optional={"timezone", "timeout"})
    zone = fields.read("timezone", YamlNode.text, "")
    if zone and (mistake := timezone_mistake(zone)):
        fields["timezone"].problem(f"{fields['timezone'].shown} {mistake}")
    timeout = fields.read("timeout", duration, 0)
    if timeout and timeout < SECOND:
        fields["timeout"].problem("is less than a second; write a time such as 30m")
    written = fields.get("cron")
    if written is None or not written.is_text:
        node.problem(f"has no cron expression; {_HOW}")
        return Schedule(cron="")
    expression = " ".join(written.text().split())
    try:
        cron.timetable(expression)
    except ValueError as error:
        written.problem(f"{written.shown} {error}; {_HOW}")
    else:
        if warning := cron.step_warning(expression):
            written.warn(warning)
    return Schedule(cron=expression, timezone=zone, timeout=timeout)
