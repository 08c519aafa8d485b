"""Runs rounds of random commands and faults in a simulated lab, and checks the data after each."""

import random
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.simulator import commands as simulator
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.topology import SimulatedLab
from components.base.polling import wait_until
from components.project.hints import DEFAULT_STACK, hint, simulator_hint

from ..run import new_folder  # noqa: TID252  pip installs the package under a different name
from .actions import Actions
from .advice import RoundError
from .desk import Desk
from .ledger import SNAPSHOT, hidden
from .owner import HEAL_SECONDS, Owner
from .phones import Phones
from .rounds import draw

# The owner destroys phones, so those of the lab dev are not used.
OWN_LAB = "owner"

Echo = Callable[[str], None]


def run(
    stack: PulumiStack,
    echo: Echo,
    name: str,
    seeds: Sequence[int],
    numbers: Sequence[int],
    *,
    folder: Path | None = None,
    keep_going: bool = False,
) -> None:
    """Runs rounds of random commands and faults for each seed, and raises OperationError if one
    fails. With ``keep_going``, it runs the remaining seeds before it raises the error."""
    if stack.name != DEFAULT_STACK:
        raise OperationError(
            "an owner's campaign runs on simulated phones of its own, with the passwords of the "
            f"lab {DEFAULT_STACK}; run `{hint('campaign', owner=True, stack=DEFAULT_STACK)}`"
        )
    lab = SimulatedLab(name=OWN_LAB if name == DEFAULT_STACK else name)
    folder = (folder or new_folder(f"owner-{lab.name}")).resolve()
    if folder.exists() and any(folder.iterdir()):
        raise OperationError(f"{folder} is not empty; name a new folder for the logs")
    folder.mkdir(parents=True, exist_ok=True)
    say = _logger(folder / "campaign.log", echo)
    say(f"the lab {lab.name} gets blank phones; the logs go to {folder}")
    waiting, failures = list(seeds), list[str]()
    while waiting and (keep_going or not failures):
        desk = Desk(stack, lab, folder / f"from-seed-{waiting[0]}")
        owner = Owner(desk, Phones(lab.name, lambda _line: None), say)
        if failure := _on_blank_phones(owner, waiting, numbers):
            say(failure)
            failures.append(failure)
        if waiting and keep_going:
            owner.phones.forget_faults()
    if failures:
        left = f"`{simulator_hint('down', name=lab.name)}` removes the campaign's phones"
        raise OperationError("\n".join([*failures, left]))
    say(f"all {len(seeds) * len(numbers)} rounds passed")
    if lab.name == OWN_LAB:
        simulator.down(lab, only_own=True, keep_images=True)


def _on_blank_phones(owner: Owner, waiting: list[int], numbers: Sequence[int]) -> str:
    """Runs the ``waiting`` seeds' test rounds on new simulated phones; returns the first error."""
    seed = waiting.pop(0)
    title = f"the start before seed {seed}"
    try:
        with deployed(owner):
            while True:
                for number in numbers:
                    title = f"seed {seed}, round {number}"
                    _round(owner, title, seed, number)
                if not waiting:
                    return ""
                seed = waiting.pop(0)
    except (RoundError, LabError) as error:
        saved = owner.desk.folder / "phones"
        owner.phones.save(saved)
        return f"{title} FAILED: {str(error).rstrip()}\nThe phones' logs and records are in {saved}"


@contextmanager
def deployed(owner: Owner) -> Generator[None]:
    """Deploys a lab with two test databases, and keeps writing to them during the block."""
    owner.phones.start_blank(owner.desk.file)
    for stack in owner.ledgers:
        owner.release(stack)
    owner.desk.make_state()
    with ExitStack() as clients:
        for writers in owner.writers.values():
            clients.enter_context(writers.running())
        owner.repair()
        # The first snapshot is older than the database.
        if not wait_until(
            lambda: SNAPSHOT in {copy.kind for copy in owner.phones.volume_copies()},
            HEAL_SECONDS,
            every=owner.tick,
        ):
            raise RoundError(f"the standby has no write after {HEAL_SECONDS} s")
        yield


def _round(owner: Owner, title: str, seed: int, number: int) -> None:
    steps, began = draw(seed, number), time.monotonic()
    owner.say(f"{title}: {', '.join(map(str, steps))}")
    actions = Actions(owner, random.Random(title))  # noqa: S311  it must repeat
    for step in steps:
        actions.take(step)
    owner.repair()
    owner.say(f"{title} passed in {time.monotonic() - began:.0f} s; {judge(owner)}")


def judge(owner: Owner) -> str:
    """Checks that the lab lost only data that it was allowed to lose; describes those losses.

    Raises:
        RoundError: with a line for each violation.
    """
    counts = {stack: len(ledger.writes) for stack, ledger in owner.ledgers.items()}
    before = owner.phones.volume_copies()
    listing = owner.do(("volumes",))
    after = owner.phones.volume_copies()
    # The phones keep running, so a copy may appear or disappear between two inspections.
    lasting = {copy[:3] for copy in before} & {copy[:3] for copy in after}
    listed = [(owner.names[copy.machine], copy) for copy in after if copy[:3] in lasting]
    problems = hidden(listed, listing.text) if listing.ok else [f"`volumes` fails: {listing.text}"]
    for inspection in owner.phones.inspections.values():
        problems += [
            f"the campaign cannot read the store {store}" for store in inspection.unreadable
        ]
    figures = list[str]()
    for stack, ledger in owner.ledgers.items():
        if (served := owner.writers[stack].served()) is None:
            problems.append(f"{stack}: the database does not answer")
            continue
        copies = [copy for copy in (*before, *after) if copy.stack == stack]
        broken, allowed = ledger.verdict(counts[stack], served, copies)
        problems += broken
        losses = ", ".join(f"{count} {reason}" for reason, count in allowed.items())
        figures.append(f"{stack} has {len(served)} writes, and lost {losses or 'none'}")
    if problems:
        raise RoundError("\n".join(problems))
    return "; ".join(figures)


def _logger(file: Path, echo: Echo) -> Echo:
    def say(text: str) -> None:
        line = f"{time.strftime('%T')} {text}"
        echo(line)
        with file.open("a", encoding="utf-8") as out:
            print(line, file=out)

    return say
