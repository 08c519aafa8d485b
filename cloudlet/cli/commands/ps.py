import json
import time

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
    from cloudlet.operations.services import foreign, memory, ps, running, service_lookup

    reach = prepare.reach(stack)
    _, found = running.ask_manager(reach.managers)
    tasks = found.tasks
    chosen: set[str] = set()
    if service:
        chosen = {it.name for it in service_lookup.services(service, found, reach.recorded)}
        tasks = [task for task in tasks if task.service in chosen]
    records = ps.records(found, reach.recorded, memory.collect(reach.hosts, found, tasks))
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
        if jobs := ps.jobs_table(records, wide=wide):
            print("", *jobs, sep="\n")
        if service and (results := ps.results_table(records, wide=wide)):
            print("", *results, sep="\n")
        for line in foreign.note(it["name"] for it in records if it["foreign"]):
            echo(line)
