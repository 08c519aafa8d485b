import re
from pathlib import Path

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.operations.errors import OperationError
from components.project.hints import DEFAULT_STACK, hint, option_hint
from components.project.selection import selected_lab


def _seeds(text: str) -> str:
    if not re.fullmatch(r" *[-+]?\d+ *(, *[-+]?\d+ *)*", text):
        raise click.BadParameter(f"{text!r} is not a seed; write one like 7, or several like 1,2,3")
    return text


def _rounds(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise click.BadParameter(f"{text!r} is not a number from 1 on; write one like 3")
    return int(text)


@command(Section.LOAD, context_settings={"show_default": True})
@click.option(
    "--seed", type=_seeds, metavar="N[,N]", default="1", help="The same seed draws the same faults."
)
@click.option("--rounds", type=_rounds, metavar="N", default="10", help="How many rounds run.")
@click.option("--round", "only", type=_rounds, metavar="N", help="Run only this round.")
@click.option("--lab", metavar="NAME", default="dev", help="The simulated lab that has the phones.")
@click.option(
    "--owner", is_flag=True, help="Also act as an owner, on blank phones; never on dev's."
)
@click.option(
    "--keep-going", is_flag=True, help="With --owner: after a failure, run the next seed."
)
@click.option("--folder", type=options.FILE, help="With --owner: a new folder for the logs.")
@options.stack
def run(
    seed: str,
    rounds: int,
    only: int | None,
    lab: str,
    owner: bool,
    keep_going: bool,
    folder: Path | None,
    stack: str,
) -> None:
    """Inject mixed faults into a simulated lab; check its recovery."""
    if stack == selected_lab() and lab == DEFAULT_STACK and not owner:
        raise OperationError(
            f"a campaign needs simulated phones, but the lab {stack} is selected; run "
            f"`{hint('campaign', stack=DEFAULT_STACK)}`"
        )
    numbers = [only] if only else range(1, rounds + 1)
    seeds = list(dict.fromkeys(map(int, seed.split(","))))
    if owner:
        prepare.load_test("owner.campaign").run(
            prepare.stack(stack), echo, lab, seeds, numbers, folder=folder, keep_going=keep_going
        )
    elif keep_going or folder:
        given = option_hint("keep_going") if keep_going else "--folder"
        raise OperationError(f"{given} is for a campaign with an owner; add {option_hint('owner')}")
    else:
        for seed_number in seeds:
            prepare.load_test("campaign").run(prepare.stack(stack), echo, lab, seed_number, numbers)
