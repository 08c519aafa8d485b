from pathlib import Path

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command


@command(Section.LAB)
@click.option("--html", type=options.FILE, help="Write it as a web page, too.")
@options.stack
def run(html: Path | None, stack: str) -> None:
    """Print a table of all phones."""
    from cloudlet.operations import copies, page_file, status

    lab = prepare.lab(stack)
    sight = status.look(list(lab.hosts.values()), lab.managers)
    print(status.report(lab, sight))
    notes: list[str] = []
    if lab.configured.backup is not None:
        every, copied = lab.configured.backup.every, copies.newest(copies.look(lab))
        print()
        print(copies.report(every, copied))
        notes = list(copies.warnings(every, copied))
    if html is not None:
        page_file.write(html, lab, sight, notes)
        print(f"wrote {html}")
