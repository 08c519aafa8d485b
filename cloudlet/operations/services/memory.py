"""Queries the phones for their tasks' memory usage, which the managers do not track."""

from collections.abc import Iterable, Mapping, Sequence

from components.remote.parallel import query_reachable
from components.remote.ssh import Host
from components.services import task_memory

from .running import SwarmSnapshot, Task

# `ps` is useful without the memory column, so it does not wait long for a phone.
TIMEOUT_SECONDS = 2.0


def collect(
    hosts: Mapping[str, Host], running: SwarmSnapshot, tasks: Iterable[Task]
) -> dict[str, int]:
    """Maps task ids to memory usage in bytes. Omits tasks whose phone does not answer in time."""
    by_phone = running.containers_by_phone(tasks)
    asked = {phone: hosts[phone] for phone in by_phone if phone in hosts}
    answers = query_reachable(
        lambda host: _read_usage(host, by_phone[host.name]), asked, TIMEOUT_SECONDS
    )
    return {task: used for answer in answers.values() for task, used in answer.items()}


def _read_usage(host: Host, tasks: Sequence[Task]) -> dict[str, int]:
    ids = {task.container: task.id for task in tasks}
    sizes = task_memory.read(host, ids)
    return {task: sizes[container] for container, task in ids.items() if container in sizes}
