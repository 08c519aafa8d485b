import json
import time
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import Any

import click

from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.services import (
    failed_tasks,
    foreign,
    memory,
    ps,
    running,
    service_lookup,
)
lazy from cloudlet.operations.services.running import SwarmSnapshot
lazy from components.remote.parallel import in_background
lazy from components.remote.ssh import Host


@command(Section.APPLICATIONS)
@click.argument("service", required=False, shell_complete=daily_options.services_and_stacks)
@daily_options.as_json
@daily_options.wide
@options.stack
def run(service: str | None, as_json: bool, wide: bool, stack: str) -> None:
    """List the services, or the tasks of one service or stack."""
    reach = prepare.reach(stack)
    _, swarm = running.ask_manager(reach.managers, phones=reach.hosts)
    chosen = None
    if service:
        chosen = {match.name for match in service_lookup.services(service, swarm, reach.recorded)}

    swarm, memory_usage = _ask_phones(reach.hosts, swarm, chosen)
    records = ps.records(swarm, reach.recorded, memory_usage)
    if chosen is not None:
        # A stack also has records of the services that the swarm lacks.
        records = [row for row in records if row["name"] in chosen or row["stack"] == service]

    if as_json:
        print(json.dumps(records, indent=2))
        return
    if service:
        _print_tasks(records, wide=wide)
    else:
        _print_services(records, swarm, wide=wide)
    for line in foreign.note(row["name"] for row in records if row["foreign"]):
        echo(line)


def _ask_phones(
    hosts: Mapping[str, Host], swarm: SwarmSnapshot, services: Collection[str] | None
) -> tuple[SwarmSnapshot, Mapping[str, int]]:
    """Returns the snapshot with the causes of failed tasks, and each task's memory usage. Asks only
    about the tasks of ``services``; ``None`` means all."""
    tasks = swarm.tasks
    failed = [task for task in swarm.ended if task.has_failed]
    if services is not None:
        tasks = [task for task in tasks if task.service in services]
        failed = [task for task in failed if task.service in services]
    await_usage = in_background(partial(memory.collect, hosts, swarm, tasks))
    return failed_tasks.with_causes(hosts, swarm, failed), await_usage()


def _print_services(records: Sequence[dict[str, Any]], swarm: SwarmSnapshot, *, wide: bool) -> None:
    print(ps.services_table(records, wide=wide))
    _print_section(ps.jobs_table(records, wide=wide))
    for line in ps.memory_notes(swarm, time.time()):
        echo(line)


def _print_tasks(records: Sequence[dict[str, Any]], *, wide: bool) -> None:
    print(ps.tasks_table(records, time.time(), wide=wide))
    _print_section(ps.failures_table(records, time.time(), wide=wide))
    _print_section(ps.jobs_table(records, wide=wide))
    _print_section(ps.results_table(records, wide=wide))


def _print_section(lines: Sequence[str]) -> None:
    if lines:
        print("", *lines, sep="\n")
