"""Runs a series of invented edits, and reports the failing ones. tests/README.md has the variables.

In each round, every site gets an edit, an accident happens, and one more `up` deploys the files.
The result is the start of the next round.
"""

import difflib
import os
import re
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Self

import yaml

from tests.support.lab.any_edit import files
from tests.support.lab.any_edit.accidents import Accident, Step, next_accident, next_steps
from tests.support.lab.any_edit.edited_lab import DefectError, EditedLab
from tests.support.lab.any_edit.generator import Edit, first_site
from tests.support.lab.any_edit.model import MAX_SITES, Site
from tests.support.lab.harness import NAME, ROOT

REPLAY = "CLOUDLET_EDIT_PAIR"
FAILURES = ROOT / ".cloudlet" / "failed-edits"


@dataclass(frozen=True, kw_only=True)
class Options:
    seed: int
    edits: int
    sites: int
    phones: int
    up_seconds: float
    keeps_going: bool
    wanted: str
    """A regular expression for an edit's description."""
    wanted_accident: str

    @classmethod
    def from_environment(cls, *, seed: int, edits: int, sites: int) -> Self:
        sites = int(os.environ.get("CLOUDLET_EDIT_SITES", sites))
        assert 0 < sites <= MAX_SITES, f"CLOUDLET_EDIT_SITES: write 1 to {MAX_SITES}"
        return cls(
            seed=int(os.environ.get("CLOUDLET_EDIT_SEED", seed)),
            edits=int(os.environ.get("CLOUDLET_EDITS", edits)),
            sites=sites,
            phones=int(os.environ.get("CLOUDLET_EDIT_PHONES", "1")),
            up_seconds=float(os.environ.get("CLOUDLET_EDIT_TIMEOUT", 240 + 30 * sites)),
            keeps_going=bool(os.environ.get("CLOUDLET_KEEP_GOING")),
            wanted=os.environ.get("CLOUDLET_EDIT_FILTER", ""),
            wanted_accident=os.environ.get("CLOUDLET_EDIT_ACCIDENT", ""),
        )

    def is_wanted(self, edit: Edit) -> bool:
        return re.search(self.wanted, str(edit)) is not None


def run(options: Options, folder: Path) -> list[str]:
    """Runs the series, or replays a saved pair. Returns a report for each failure."""
    saved = os.environ.get(REPLAY)
    if not saved:
        return _Series(options, folder, options.seed).run()
    pair = yaml.safe_load(Path(saved).read_text())
    steps = [
        Step(edit=_loaded(step), sequel=_loaded(step["sequel"]) if "sequel" in step else None)
        for step in pair["edits"]
    ]
    accident = Accident(**pair["accident"]) if pair.get("accident") else None
    return _Series(options, folder, pair["seed"]).replay(accident, steps)


class _Series:
    def __init__(self, options: Options, folder: Path, seed: int) -> None:
        self._options, self._seed = options, seed
        self._lab = EditedLab(
            folder / "Jürgen M lab",
            phones=options.phones,
            up_seconds=options.up_seconds,
            proxy_network="perStack" if seed % 2 else "shared",
        )
        self._passed: list[Step] = []
        self._failures: list[str] = []
        self._started = time.monotonic()

    def run(self) -> list[str]:
        options = self._options
        _say(f"\nseed {self._seed}: {options.edits} edits, {options.sites} in each `up`")
        sites = [first_site(self._seed, number) for number in range(options.sites)]
        is_deployed = False
        try:
            for number in range(1, -(-options.edits // options.sites) + 1):
                if not is_deployed and not self._start(sites, number):
                    return self._failures
                accident = next_accident(self._seed, number, options.wanted_accident)
                steps = next_steps(sites, accident, self._seed, number, options.is_wanted)
                deployed = self._play(accident, steps, f"round-{number}")
                is_deployed = deployed is not None
                sites = deployed or [step.result for step in steps]
                if self._failures and not options.keeps_going:
                    break
            if is_deployed:
                self._deploy_anew(sites)
        finally:
            self._summarize()
        return self._failures

    def replay(self, accident: Accident | None, steps: Sequence[Step]) -> list[str]:
        """Without an accident, the failure was one of a fresh deployment."""
        sites = [step.edit.before for step in steps]
        if self._start(sites, 0):
            if accident:
                self._play(accident, steps, "replay")
            else:
                self._deploy_anew(sites)
        self._summarize()
        return self._failures

    def _deploy_anew(self, sites: Sequence[Site]) -> None:
        try:
            self._lab.compare_with_new_deployment(sites)
        except DefectError as defect:
            self._record(defect, None, _unchanged(sites), "down-and-up")

    def _start(self, sites: Sequence[Site], number: int) -> bool:
        try:
            self._lab.start(sites)
        except DefectError as defect:
            self._record(defect, None, _unchanged(sites), f"fresh-{number}")
            return False
        _say(f"deployed on blank phones, after {time.monotonic() - self._started:.0f} s")
        return True

    def _play(self, accident: Accident, steps: Sequence[Step], title: str) -> list[Site] | None:
        _say("\n  ".join([f"{title}: {accident}", *map(str, steps)]))
        started = time.monotonic()
        try:
            sites = self._lab.play(accident, steps)
        except DefectError as defect:
            self._record(defect, accident, steps, title)
            return None
        finally:
            self._lab.end_orphans()
            _say("\n".join(re.findall(r"^=====(.*)", self._lab.log, re.MULTILINE)))
        self._passed += steps
        _say(f"{title} passed in {time.monotonic() - started:.0f} s; {self._times()}")
        return sites

    def _record(
        self, defect: DefectError, accident: Accident | None, steps: Sequence[Step], title: str
    ) -> None:
        """Saves the whole round, and the pair of each site that a problem names."""
        folder = FAILURES / f"{NAME}-seed-{self._seed}-{title}"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "up.log").write_text(self._lab.log)
        lines = [f"FAILED: seed {self._seed}, {title}: {accident or 'no accident'}"]
        lines += defect.problems
        for step in steps:
            prefix = step.result.prefix
            file = self._save(accident, [step], folder / f"{prefix}.yaml")
            if len(steps) == 1 or re.search(rf"{prefix}(?!\d)", str(defect)):
                diffs = (self._both_files(edit) for edit in (step.edit, step.sequel) if edit)
                lines += ["", str(step), *diffs, f"Replay: {REPLAY}={file}"]
        lines += [
            f"Replay all sites: {REPLAY}={self._save(accident, steps, folder / 'all.yaml')}",
            f"The output of the round's commands is in {folder / 'up.log'}",
        ]
        report = "\n".join(lines)
        (folder / "report.txt").write_text(report)
        self._failures.append(report)
        _say(report)
        self._lab.save_evidence(folder)

    def _save(self, accident: Accident | None, steps: Sequence[Step], file: Path) -> Path:
        edits = [
            _saved(step.edit) | ({"sequel": _saved(step.sequel)} if step.sequel else {})
            for step in steps
        ]
        saved = {"seed": self._seed, "accident": accident and asdict(accident), "edits": edits}
        file.write_text(yaml.safe_dump(saved, sort_keys=False))
        return file

    def _both_files(self, edit: Edit) -> str:
        """Returns the settings and the compose files in full, as a diff."""
        old, new = (
            yaml.safe_dump(
                files.outline(site, self._lab.memory_mb), default_flow_style=None, width=200
            ).splitlines()
            for site in (edit.before, edit.after)
        )
        diff = difflib.unified_diff(old, new, "before", "after", n=len(old), lineterm="")
        return "\n".join(diff) or "\n".join(new)

    def _times(self) -> str:
        spent = (f"{name} {seconds:.0f} s" for name, seconds in self._lab.seconds.items())
        return f"in all: {', '.join(spent)}"

    def _summarize(self) -> None:
        seconds = time.monotonic() - self._started
        handovers = Counter(kind for step in self._passed for kind in step.edit.handovers)
        sequels = sum(step.sequel is not None for step in self._passed)
        _say(f"seed {self._seed}: {len(self._passed)} edits passed, {len(self._failures)} failures")
        _say(f"time: {seconds:.0f} s; {self._times()}")
        _say(f"accidents: {dict(self._lab.mishaps) or 'none'}; edits after them: {sequels}")
        _say(f"handovers in the passed edits: {dict(handovers) or 'none'}")
        _say(f"refusals by cause: {dict(self._lab.refusals) or 'none'}")


def _unchanged(sites: Sequence[Site]) -> list[Step]:
    return [Step(edit=Edit(before=site, after=site, changes=("no change",))) for site in sites]


def _saved(edit: Edit) -> dict[str, Any]:
    return {"changes": edit.changes, "before": edit.before.to_data(), "after": edit.after.to_data()}


def _loaded(saved: dict[str, Any]) -> Edit:
    return Edit(
        before=Site.from_data(saved["before"]),
        after=Site.from_data(saved["after"]),
        changes=tuple(saved["changes"]),
    )


def _say(text: str) -> None:
    print(text, flush=True)
