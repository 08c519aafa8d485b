"""Runs many lives on all cores, and shortens one that fails."""

import gc
import multiprocessing
import os
import time
import traceback
from collections import Counter
from contextlib import contextmanager
from typing import NamedTuple

from . import life
from .owner import find_homes
from .rules import RuleError
from .wiring import Wiring

BATCH = 50


class Failure(NamedTuple):
    """``kind`` is a rule, or the exception with which cloudlet's code has crashed."""

    plan: life.Plan
    kind: str
    message: str
    story: str

    def __str__(self):
        return (
            f"{self.message}\n\nWith {len(self.plan.events)} events:\n{self.story}\n\n"
            f"To repeat it: python -m tests.simulation --seed {self.plan.seed}"
        )


class Result(NamedTuple):
    """``counts`` says how often things have happened in all lives."""

    counts: Counter
    failures: list
    seconds: float

    @property
    def rate(self):
        lives = self.counts["lives"]
        return f"{lives} lives in {self.seconds:.0f} s: {60 * lives / self.seconds:.0f} a minute"


@contextmanager
def wired():
    with Wiring().in_place(find_homes) as wiring:
        yield wiring


def live(plan, wiring, counts=None):
    """Returns the failure of one life; None if it keeps all rules."""
    one = life.Life(plan, wiring)
    try:
        one.run()
    except RuleError as error:
        return Failure(plan, error.rule, str(error), one.told())
    except Exception as error:  # noqa: BLE001  a crash is a finding
        return Failure(plan, type(error).__name__, traceback.format_exc(limit=-5), one.told())
    finally:
        if counts is not None:
            rules = one.lab.rules
            counts.update(lives=1, takeovers=rules.takeovers, hand_overs=rules.hand_overs)
            counts.update(seconds=int(one.lab.loop.now), **one.owner.successes)
    return None


def shorten(failure):
    """The shortest plan that fails in the same way, of those without some of its events."""
    with wired() as wiring:
        size = max(len(failure.plan.events) // 2, 1)
        while size:
            shorter = (
                live(failure.plan._replace(events=events), wiring)
                for events in _simpler(failure.plan.events, size)
            )
            if found := next((it for it in shorter if it and it.kind == failure.kind), None):
                failure = found
            else:
                size //= 2
    return failure


def _simpler(events, size):
    for first in range(0, len(events), size):
        before, gone, after = events[:first], events[first : first + size], events[first + size :]
        yield before + after
        if after and (pause := sum(event.pause for event in gone)):
            yield (*before, after[0]._replace(pause=after[0].pause + pause), *after[1:])


def _batch(seeds):
    counts = Counter()
    with wired() as wiring:
        failures = [live(life.plan(seed), wiring, counts) for seed in seeds]
    return counts, [failure for failure in failures if failure]


def search(seeds, *, stops=True):
    """With ``stops``, it ends with the first batch that has a failure. The processes are forked, so
    they have each patch of the caller."""
    began, counts, failures = time.monotonic(), Counter(), []
    batches = [seeds[first : first + BATCH] for first in range(0, len(seeds), BATCH)]
    # Otherwise each collection would look through all modules again. Only once in a process,
    # because frozen garbage is never freed.
    with multiprocessing.get_context("fork").Pool(os.cpu_count(), initializer=gc.freeze) as pool:
        for own_counts, own_failures in pool.imap(_batch, batches):
            counts.update(own_counts)
            failures += own_failures
            if failures and stops:
                break
    return Result(counts, failures, time.monotonic() - began)
