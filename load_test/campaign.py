"""Causes rounds of random faults in a simulated lab, and measures how the lab heals."""

import random
import statistics
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.simulator.faults import Faults
from components.project.hints import hint
from components.project.html_page import render

from .campaign_lab import CampaignLab
from .client import Attempt, recording
from .run import new_folder

HEAL_SECONDS = 180
# Swarm may still replace a task that has just answered.
CALM_SECONDS = 10
# All but `up` are methods of Faults. Events happen once, and the others last.
EVENTS = ("reboot", "dockerd", "up")
KINDS = (*EVENTS, "power", "wifi", "frozen", "loss", "deaf", "split", "clock", "disk", "memory")
_PHONES = {"up": 0, "deaf": 2, "split": 2}
_TIMELINE = Path(__file__).with_name("timeline.html.jinja")


class Drawn(NamedTuple):
    """A fault; ``start`` counts from the round's start."""

    start: int
    seconds: int
    kind: str
    phones: list[str]

    def __str__(self) -> str:
        lasting = f" for {self.seconds} s" if self.seconds else ""
        return f"{' '.join([self.kind, *self.phones])} at {self.start} s{lasting}"


class Round(NamedTuple):
    """``spans`` are the faults' real starts and ends. ``healed`` counts from the last end."""

    number: int
    spans: Sequence[tuple[Drawn, float, float]]
    attempts: Mapping[str, Sequence[Attempt]]
    healed: float
    lost: set[int] | None


def draw(seed: int, number: int, phones: Iterable[str]) -> list[Drawn]:
    """Two or three faults that overlap, each on its own phones. Other rounds have no influence."""
    chance = random.Random(f"{seed}/{number}")  # noqa: S311  it must repeat
    free, drawn = sorted(phones), list[Drawn]()
    chance.shuffle(free)
    for kind in chance.sample(KINDS, len(KINDS)):
        if (needed := _PHONES.get(kind, 1)) <= len(free):
            start, seconds = chance.randint(0, 10), 0 if kind in EVENTS else chance.randint(20, 45)
            drawn.append(Drawn(start, seconds, kind, [free.pop() for _ in range(needed)]))
    return sorted(drawn[: chance.randint(2, 3)])


def run(
    stack: PulumiStack, echo: Callable[[str], None], name: str, seed: int, numbers: Iterable[int]
) -> None:
    """Raises OperationError after the first round that fails, and leaves the lab as it is."""
    lab, rounds = CampaignLab(stack, Faults(name), new_folder(f"campaign-{name}")), list[Round]()
    echo(f"adding the stack campaign; timeline.html and the logs go to {lab.folder}")
    lab.deploy()
    if problem := await_well(lab.problem, 3 * HEAL_SECONDS)[1]:
        raise OperationError(f"the lab is not well before the first fault: {problem}")
    write = partial(lab.database.write, lab.address)
    for number in numbers:
        drawn = draw(seed, number, lab.config.phones)
        echo(f"round {number}: {', '.join(map(str, drawn))}")
        with recording(write) as writes, recording(lab.visit) as visits:
            with ThreadPoolExecutor() as pool:
                spans = list(pool.map(partial(_cause, lab), drawn))
            healed, problem = await_well(lab.problem, HEAL_SECONDS)
        lost = lab.database.lost(lab.address)
        rounds.append(Round(number, spans, {"writes": writes, "visits": visits}, healed, lost))
        echo(f"  {figures(rounds[-1:])}")
        page = render(_TIMELINE, seed=seed, rounds=rounds, figures=figures, limit=HEAL_SECONDS)
        (lab.folder / "timeline.html").write_text(page, "utf-8")
        if problem or lost != set():
            for phone in lab.config.phones:
                (lab.folder / f"{phone}.log").write_text(lab.faults.logs(phone), "utf-8")
            raise OperationError(
                f"round {number} failed: {problem or 'acknowledged writes are missing'}\nThe "
                f"phones' logs are in {lab.folder}. `{hint('up')}` removes the stack campaign, and "
                f"`{hint('campaign', seed=str(seed), round=str(number))}` repeats the round"
            )
    echo(f"all rounds: {figures(rounds)}")
    lab.up(stack.file)


def _cause(lab: CampaignLab, fault: Drawn) -> tuple[Drawn, float, float]:
    time.sleep(fault.start)
    began = time.time()
    if fault.kind == "up":
        lab.kill_up()
    else:
        with getattr(lab.faults, fault.kind)(*fault.phones):
            time.sleep(fault.seconds)
    return fault, began, time.time()


def await_well(check: Callable[[], str], limit: float) -> tuple[float, str]:
    """The seconds until the lab is well and stays so. Beyond the limit, also its last problem."""
    began, well, last = time.monotonic(), 0.0, "the checks took too long"
    while True:
        problem, now = check(), time.monotonic() - began
        well, last = 0.0 if problem else well or now, problem or last
        if (well or now) > limit:
            return now, last
        if well and now - well >= CALM_SECONDS:
            return well, ""
        time.sleep(2 if problem else CALM_SECONDS)


def figures(rounds: Sequence[Round]) -> str:
    """Availability is a share of the time, because a failed attempt takes longer."""
    times, lost = [it.healed for it in rounds], rounds[-1].lost
    text = f"{'not ' * (max(times) > HEAL_SECONDS)}well after {max(times):.0f} s"
    if len(rounds) > 1:
        text += f" at most, median {statistics.median(times):.0f} s"
    for kind in ("visits", "writes"):
        made = [(end - start, error) for it in rounds for start, end, error in it.attempts[kind]]
        served = [seconds for seconds, error in made if not error]
        text += f"; {len(served)} {kind}, {sum(served) / sum(it[0] for it in made):.0%} available"
    return f"{text}; lost writes: {'unknown' if lost is None else len(lost)}"
