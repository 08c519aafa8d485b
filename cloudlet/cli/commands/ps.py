import json
import time
from functools import partial

import click

from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.APPLICATIONS)
@click.argument("service", required=False, shell_complete=daily_options.services_and_stacks)
@daily_options.as_json
@daily_options.wide
@options.stack
def run(service: str | None, as_json: bool, wide: bool, stack: str) -> None:
    """List the services, or the tasks of one service or stack."""
    from cloudlet.operations.services import (
        failed_tasks,
        foreign,
        memory,
        ps,
        running,
        service_lookup,
    )
    from components.remote.parallel import in_background

    reach = prepare.reach(stack)
    _, found = running.ask_manager(reach.managers)
    tasks = found.tasks
    failed = [task for task in found.ended if task.has_failed]
    chosen: set[str] = set()
    if service:
        chosen = {it.name for it in service_lookup.services(service, found, reach.recorded)}
        tasks = [task for task in tasks if task.service in chosen]
        failed = [task for task in failed if task.service in chosen]
    usage = in_background(partial(memory.collect, reach.hosts, found, tasks))
    found = failed_tasks.with_causes(reach.hosts, found, failed)
    records = ps.records(found, reach.recorded, usage())
    if service:
        records = [it for it in records if it["name"] in chosen or it["stack"] == service]
    if as_json:
        print(json.dumps(records, indent=2))
    else:
        print(
            ps.tasks_table(records, time.time(), wide=wide)
            if service
            else ps.services_table(records, wide=wide)
        )
        if service and (failures := ps.failures_table(records, time.time(), wide=wide)):
            print("", *failures, sep="\n")
        if jobs := ps.jobs_table(records, wide=wide):
            print("", *jobs, sep="\n")
        if service and (results := ps.results_table(records, wide=wide)):
            print("", *results, sep="\n")
        if not service:
            for line in ps.memory_notes(found, time.time()):
                echo(line)
        for line in foreign.note(it["name"] for it in records if it["foreign"]):
            echo(line)
