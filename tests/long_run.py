"""`make test-long`, `test-soak` and `test-release`: runs the suite's parts that have no result for
the present source, and prints a table. A part that is named runs even if it has a result.
With a time budget, the parts that passed longest ago come first.
"""

from __future__ import annotations

import argparse
import json
import math
import os
import shlex
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from xml.etree import ElementTree

from cloudlet.terminal.tables import table
from tests import last_passes, promises
from tests.parts import (
    ALONE,
    LAST_PASSES,
    SOAK,
    UNIT,
    UNIT_TESTS,
    folders,
    parts,
    selected,
    sources,
)

RELEASE = "release"
LOGS = Path(".cloudlet/test-release")
POLL_SECONDS = 0.05


@dataclass(frozen=True, kw_only=True)
class Result:
    """``failures`` counts all failed runs on this ``source``, so that a repeat hides none."""

    source: str
    passed: bool
    failures: int
    seconds: float
    variables: list[str]


@dataclass(frozen=True, kw_only=True)
class Job:
    part: str
    source: str
    commit: str
    began: float
    process: subprocess.Popen[bytes]


@dataclass(frozen=True, kw_only=True)
class Suite:
    name: str
    unit_command: str

    @property
    def is_release(self) -> bool:
        return self.name == RELEASE

    @property
    def record(self) -> Path:
        """The release suite runs only some tests of a part, so its results are kept apart."""
        return Path(f".cloudlet/test-{RELEASE if self.is_release else 'long'}.json")

    def parts(self) -> list[str]:
        if self.is_release:
            return [UNIT, *(part for part, it in folders().items() if promises.marked(it))]
        return [part for part in parts() if self.name == "long" or part in SOAK]

    def command(self, part: str) -> list[str]:
        if part == UNIT:
            return shlex.split(self.unit_command)
        options = ["-m", "promise"] if self.is_release else [f"--junitxml={_report(part)}"]
        return [sys.executable, "-m", "pytest", "-v", *options, str(folders()[part])]

    def in_order(self, chosen: Sequence[str]) -> list[str]:
        """The release suite keeps both labs busy: it begins with the parts that run alone, and ends
        with those that were shortest in their last run."""
        if not self.is_release:
            return [*chosen]
        seconds = {part: it.seconds for part, it in self.recorded().items()}
        alone = [part for part in chosen if part in ALONE]
        others = [part for part in chosen if part not in ALONE]
        return alone + sorted(others, key=lambda part: -seconds.get(part, math.inf))

    def recorded(self) -> dict[str, Result]:
        """The newest result of each part, for whichever source. A damaged record has none."""
        try:
            return {part: Result(**it) for part, it in json.loads(self.record.read_bytes()).items()}
        except OSError, ValueError, TypeError, AttributeError:
            return {}

    def current(self) -> dict[str, Result]:
        """The results for the present source."""
        now = sources()
        return {part: it for part, it in self.recorded().items() if it.source == now.get(part)}


def start(suite: Suite, part: str, lab: str) -> Job:
    source, began = sources()[part], time.monotonic()
    commit = last_passes.tested_commit()
    environment = dict(os.environ)
    # A recorded result must come from a new lab.
    environment.pop("CLOUDLET_KEEP_LAB", None)
    if part == UNIT and not suite.is_release:
        environment["CLOUDLET_FUZZ"] = environment.get("CLOUDLET_FUZZ") or "1000"
    if not suite.is_release:
        process = subprocess.Popen(suite.command(part), env=environment)
        return Job(part=part, source=source, commit=commit, began=began, process=process)
    if part != UNIT:
        environment["CLOUDLET_TEST_LAB"] = lab
    if part not in ALONE:
        # `lab down` would take images and engine from the other lab, if that is just starting.
        environment["CLOUDLET_RUNNER_REMOVES_LAB"] = "1"
    LOGS.mkdir(parents=True, exist_ok=True)
    with (LOGS / f"{part}.log").open("wb") as log:
        print(f"{part}: started, see {log.name}", flush=True)
        process = subprocess.Popen(suite.command(part), env=environment, stdout=log, stderr=log)
    return Job(part=part, source=source, commit=commit, began=began, process=process)


def finish(suite: Suite, job: Job) -> bool:
    """Records the result of a job that has ended, and returns whether it passed."""
    part, passed = job.part, job.process.returncode == 0
    seconds = time.monotonic() - job.began
    print(f"{part}: {'passed' if passed else 'failed'}", flush=True)
    if sources().get(part) != job.source:
        print(f"{part}: the source changed while it ran, so its result is not recorded", flush=True)
        return passed
    results = suite.recorded()
    earlier = (
        results[part].failures if part in results and results[part].source == job.source else 0
    )
    results[part] = Result(
        source=job.source,
        passed=passed,
        failures=earlier + (not passed),
        seconds=seconds,
        variables=sorted(name for name in os.environ if name.startswith("CLOUDLET_")),
    )
    suite.record.parent.mkdir(exist_ok=True)
    fresh = suite.record.with_suffix(".new")
    text = json.dumps({name: asdict(it) for name, it in results.items()}, indent=1)
    fresh.write_text(text, encoding="utf-8")
    fresh.replace(suite.record)
    # The release suite runs only some tests of a part.
    if passed and not suite.is_release:
        if reason := _why_no_proof(job):
            print(f"{part}: {LAST_PASSES} stays as it is, because {reason}", flush=True)
        else:
            last_passes.record(part, job.commit, seconds)
    return passed


def _why_no_proof(job: Job) -> str:
    """Why a successful job does not prove that its part passes on a commit; empty if it does."""
    if not job.commit:
        return "the source has uncommitted changes"
    if os.environ.get("PYTEST_ADDOPTS"):
        return "PYTEST_ADDOPTS may have left out tests"
    if _report(job.part).exists():
        cases = ElementTree.parse(_report(job.part)).iter("testcase")
        if all(case.find("skipped") is not None for case in cases):
            return "all tests were skipped"
    return ""


def _report(part: str) -> Path:
    # Absolute, because pytest moves to a copy of a used clone.
    return Path(f".cloudlet/test-long/{part}.xml").absolute()


def run(suite: Suite, chosen: Sequence[str]) -> bool:
    """Runs the parts, two at a time in the release suite, and returns whether all passed."""
    first = os.environ.get("CLOUDLET_TEST_LAB", "test")
    labs = [first, f"{first}-1"] if suite.is_release else [first]
    waiting = suite.in_order(chosen)
    running: dict[str, Job] = {}
    left_running: set[str] = set()
    passed: list[bool] = []
    try:
        while waiting or running:
            free = [lab for lab in labs if lab not in running]
            together = [*waiting[:1], *(job.part for job in running.values())]
            if waiting and free and not (running and {*together} & {*ALONE}):
                if suite.is_release and waiting[0] not in ALONE:
                    left_running.add(free[0])
                running[free[0]] = start(suite, waiting.pop(0), free[0])
                continue
            time.sleep(POLL_SECONDS)
            ended = [lab for lab, job in running.items() if job.process.poll() is not None]
            passed += [finish(suite, running.pop(lab)) for lab in ended]
    finally:
        # After Ctrl-C, pytest got the signal, too, and cleans up.
        for job in running.values():
            job.process.wait()
        for lab in sorted(left_running):
            down = [sys.executable, "-m", "cloudlet", "lab", "--name", lab, "down"]
            passed.append(subprocess.call(down) == 0)
    return all(passed)


def run_within(suite: Suite, chosen: Sequence[str], minutes: int) -> bool:
    """Runs the parts that passed longest ago, and returns whether all of them passed. Leaves out a
    part whose last duration exceeds the remaining time, but interrupts none."""
    deadline = time.monotonic() + minutes * 60
    durations = {part: last.seconds for part, last in last_passes.read().items()}
    passed: list[bool] = []
    for part in last_passes.oldest_first(chosen):
        fits = time.monotonic() + durations.get(part, 0) < deadline
        # Otherwise a part that takes longer than the whole budget would never run.
        is_first = not passed
        if fits or is_first:
            passed.append(run(suite, [part]))
    print(f"{len(passed)} of {len(chosen)} parts ran with MINUTES={minutes}.", flush=True)
    return all(passed)


def unproved() -> list[str]:
    """The promises that no test of the release suite names."""
    named = set().union(*map(promises.marked, [UNIT_TESTS, *folders().values()]))
    return [name for name in promises.PROMISES if name not in named]


def summary(suite: Suite, results: Mapping[str, Result]) -> Iterator[str]:
    rows = [(part, *_cells(results.get(part))) for part in suite.parts()]
    yield from table([("PART", "RESULT", "MINUTES", "NOTE"), *rows])
    counts = Counter(row[1] for row in rows)
    yield ", ".join(f"{counts[word]} {word}" for word in ("passed", "failed", "not run"))
    again = f"`make test-{suite.name} PART=NAME` runs a part again."
    yield f"{again} To run all again, remove {suite.record}."
    if suite.is_release and (names := unproved()):
        yield ""
        yield from table(
            [("PROMISE", "HAS NO SCENARIO"), *((it, promises.PROMISES[it]) for it in names)]
        )
        count = f"{len(names)} of {len(promises.PROMISES)}"
        yield f"{count} promises have no scenario, so the suite cannot pass."


def _cells(result: Result | None) -> tuple[str, str, str]:
    if result is None:
        return "not run", "-", ""
    notes: list[str] = []
    if earlier := result.failures - (not result.passed):
        notes.append(f"earlier failures on this source: {earlier}")
    if result.variables:
        notes.append(f"with {' '.join(result.variables)}")
    return "passed" if result.passed else "failed", f"{result.seconds / 60:.0f}", "; ".join(notes)


def _not_in_suite(suite: Suite, name: str) -> str:
    own = suite.parts()
    message = (
        f"PART: `make test-{suite.name}` has no part or subject {name}; "
        f"write one of these, or several with spaces in quotes: {' '.join(own)}"
    )
    if {*selected(f"{name}/")} & {*own}:
        return f"{message}\nFor the subject, write PART={name}/"
    if selected(name):
        return f"{message}\n`make test-long PART={name}` runs it."
    return message


def main(arguments: Sequence[str]) -> int:
    """Fails if a named part failed. Without names, fails unless every part has passed and, in the
    release suite, every promise has a test. A part that a budget leaves out is no failure."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--suite", choices=("long", "soak", RELEASE), default="long")
    parser.add_argument("--unit", required=True, help="the command that runs the unit tests")
    parser.add_argument("--minutes", type=int, help="the time budget")
    parser.add_argument("parts", nargs="*")
    given = parser.parse_args(arguments)
    suite = Suite(name=given.suite, unit_command=given.unit)
    own = suite.parts()
    named: list[str] = []
    for name in given.parts:
        here = [part for part in selected(name) if part in own]
        if not here:
            parser.exit(2, f"{_not_in_suite(suite, name)}\n")
        named += here
    known = suite.current()
    try:
        chosen = named if given.parts else [part for part in own if part not in known]
        chosen = [*dict.fromkeys(chosen)]
        passed = run_within(suite, chosen, given.minutes) if given.minutes else run(suite, chosen)
    except KeyboardInterrupt:
        return 130
    finally:
        known = suite.current()
        print("", *summary(suite, known), sep="\n")
    if not given.parts:
        due = [part for part in own if part in known] if given.minutes else own
        passed = passed and all(part in known and known[part].passed for part in due)
        passed = passed and not (suite.is_release and unproved())
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
