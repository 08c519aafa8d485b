import sys
from pathlib import Path

import click

from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.LAB)
@click.option("--check", is_flag=True, help="Exit with 1 if the lab has a problem.")
@daily_options.as_json
@daily_options.wide
@click.option("--html", type=options.FILE, help="Write it as a web page, too.")
@options.stack
def run(check: bool, as_json: bool, wide: bool, html: Path | None, stack: str) -> int:
    """Check the lab's health, and print a table of all phones."""
    from cloudlet.operations.labs import open_without_secrets
    from cloudlet.operations.monitoring import health, health_report

    seen = health.collect(open_without_secrets(prepare.stack(stack, secrets=False)))
    problems = health.problems(seen)
    if as_json:
        print(health_report.as_json(seen, problems))
    elif wide:
        print(health_report.text(seen, problems, wide=True))
    else:
        echo(health_report.text(seen, problems))
    if html is not None:
        from cloudlet.operations.monitoring import page_file

        page_file.write(html, seen, problems)
        print(f"wrote {html}", file=sys.stderr if as_json else sys.stdout)
    return 1 if check and problems else 0
