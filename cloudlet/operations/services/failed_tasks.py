"""Asks the phones which failed tasks ran out of memory, and adds that to the tasks' errors."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from components.remote.engine_api import engine
from components.remote.parallel import query_reachable
from components.remote.ssh import Host
from components.services.readiness import out_of_memory

from .running import PHONE_TIMEOUT_SECONDS, SwarmSnapshot, Task


def with_causes(
    hosts: Mapping[str, Host], running: SwarmSnapshot, failed: Iterable[Task]
) -> SwarmSnapshot:
    """Returns the snapshot with a mark on each of the ``failed`` tasks that ran out of memory."""
    by_phone = running.containers_by_phone(failed)
    if not by_phone:
        return running
    asked = {phone: hosts[phone] for phone in by_phone if phone in hosts}
    answers = query_reachable(
        lambda host: _killed_for_memory(host, by_phone[host.name]), asked, PHONE_TIMEOUT_SECONDS
    )
    killed = {task for tasks in answers.values() for task in tasks}
    ended = [replace(task, ran_out_of_memory=task.id in killed) for task in running.ended]
    return replace(running, ended=ended)


def _killed_for_memory(host: Host, tasks: Sequence[Task]) -> list[str]:
    with engine(host) as phone:
        return [task.id for task in tasks if out_of_memory.was_killed(phone, task.container)]


def newest(running: SwarmSnapshot) -> list[Task]:
    """Returns the newest failed task of each service that has one."""
    return list({task.service: task for task in running.ended if task.has_failed}.values())


def error_of(task: Task) -> str:
    """Returns why a task has failed."""
    if task.ran_out_of_memory:
        return out_of_memory.describe(task.memory_limit)
    return out_of_memory.with_suspicion(task.error, task.memory_limit)


def explain(error: str, service: str, running: SwarmSnapshot) -> str:
    """Returns Swarm's last ``error`` of a service, or its cause and remedy if that is memory."""
    failed = running.failed_of(service)
    if not failed or failed[-1].error != error:
        return error
    last = failed[-1]
    if last.ran_out_of_memory:
        return f"{error_of(last)}; {out_of_memory.advice(last.memory_limit)}"
    return error_of(last)
