import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.LOAD, context_settings={"show_default": True})
@click.option("--seed", default=1, help="The same seed draws the same faults.")
@click.option("--rounds", type=click.IntRange(1), default=10, help="How many rounds run.")
@click.option("--round", "only", type=click.IntRange(1), help="Run only this round.")
@click.option("--lab", metavar="NAME", default="dev", help="The simulated lab that has the phones.")
@options.stack
def run(seed: int, rounds: int, only: int | None, lab: str, stack: str) -> None:
    """Cause mixed faults, and check that the simulated lab heals."""
    numbers = [only] if only else range(1, rounds + 1)
    prepare.load_test("campaign").run(prepare.stack(stack), echo, lab, seed, numbers)
