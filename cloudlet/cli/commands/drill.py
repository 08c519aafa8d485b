from typing import Any

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.LOAD, context_settings={"show_default": True})
@click.option("--users", type=options.users, default="50", help="The number of concurrent users.")
@click.option("--tags", type=options.tags, default="menu,orders", help="Of: menu, orders, list.")
@click.option("--folder", type=options.FILE, help="The folder for records and reports.")
@click.option("--lab", metavar="NAME", help="The simulated lab that has the phones.")
@options.phone_option("Cut off only this phone.")
@options.yes
@options.stack
def run(stack: str, lab: str | None, **given: Any) -> int:
    """Cut off each phone under load, and count the lost orders.

    It asks before it disrupts real phones.
    """
    return prepare.load_test().run_drill(
        prepare.lab(stack, phone=given["phone"]), echo, lab, **given
    )
