"""Injects rounds of random faults into a simulated lab, and measures how the lab recovers."""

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
from components.base.html_page import render
from components.base.polling import Deadline, clock
from components.project.hints import hint

from .campaign_lab import CampaignLab
from .client import Attempt, recording
from .run import new_folder

HEAL_SECONDS = 180
# How long the lab must stay healthy: Swarm may still replace a task that has just responded.
CALM_SECONDS = 10
# All but `up` are methods of Faults. Events are instantaneous; the other kinds have a duration.
EVENTS = ("reboot", "dockerd", "up")
KINDS = (*EVENTS, "power", "wifi", "frozen", "loss", "deaf", "split", "clock", "disk", "memory")
_PHONES = {"up": 0, "deaf": 2, "split": 2}
_TIMELINE = Path(__file__).with_name("timeline.html.jinja")


class Drawn(NamedTuple):
    """A randomly drawn fault; ``start`` is in seconds from the round's start."""

    start: int
    seconds: int
    kind: str
    phones: list[str]

    def __str__(self) -> str:
        lasting = f" for {self.seconds} s" if self.seconds else ""
        return f"{' '.join([self.kind, *self.phones])} at {self.start} s{lasting}"


class Round(NamedTuple):
    """The result of one round of faults. ``spans`` has each fault's actual start and end;
    ``healed`` is the recovery time after the last fault."""

    number: int
    spans: Sequence[tuple[Drawn, float, float]]
    attempts: Mapping[str, Sequence[Attempt]]
    healed: float
    lost: set[int] | None


def draw(seed: int, number: int, phones: Iterable[str]) -> list[Drawn]:
    """Picks two or three random, overlapping faults on separate phones for one test round."""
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
    """Runs rounds of faults. If one fails, raises OperationError and leaves the lab as it is."""
    lab, rounds = CampaignLab(stack, Faults(name), new_folder(f"campaign-{name}")), list[Round]()
    echo(f"adding the stack campaign; timeline.html and the logs go to {lab.folder}")
    lab.deploy()
    if problem := wait_healthy(lab.problem, 3 * HEAL_SECONDS)[1]:
        raise OperationError(f"the lab is not healthy before the first fault: {problem}")
    write = partial(lab.database.write, lab.address)
    for number in numbers:
        drawn = draw(seed, number, lab.config.phones)
        echo(f"round {number}: {', '.join(map(str, drawn))}")
        with recording(write) as writes, recording(lab.visit) as visits:
            with ThreadPoolExecutor() as pool:
                spans = list(pool.map(partial(_cause, lab), drawn))
            healed, problem = wait_healthy(lab.problem, HEAL_SECONDS)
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


def wait_healthy(check: Callable[[], str], limit: float) -> tuple[float, str]:
    """Polls ``check`` until a lab stays healthy. Returns the recovery time in seconds, and the last
    problem if that time exceeds ``limit``."""
    deadline, since, last = Deadline(limit), 0.0, "the checks took too long"
    while True:
        problem, now = check(), deadline.elapsed
        since, last = 0.0 if problem else since or now, problem or last
        if (since or now) > limit:
            return now, last
        if since and now - since >= CALM_SECONDS:
            return since, ""
        clock.sleep(2 if problem else CALM_SECONDS)


def figures(rounds: Sequence[Round]) -> str:
    """Summarizes rounds of faults. Availability is a share of time, as failed requests are slow."""
    times, lost = [round_.healed for round_ in rounds], rounds[-1].lost
    text = f"{'not ' * (max(times) > HEAL_SECONDS)}healthy after {max(times):.0f} s"
    if len(rounds) > 1:
        text += f" at most, median {statistics.median(times):.0f} s"
    for kind in ("visits", "writes"):
        made = [
            (end - start, error) for round_ in rounds for start, end, error in round_.attempts[kind]
        ]
        served = [seconds for seconds, error in made if not error]
        text += (
            f"; {len(served)} {kind}, "
            f"{sum(served) / sum(attempt[0] for attempt in made):.0%} available"
        )
    return f"{text}; lost writes: {'unknown' if lost is None else len(lost)}"
