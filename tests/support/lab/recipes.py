"""The recipes of the manual, read as a person reads them and run on a simulated lab."""

from __future__ import annotations

import re
import shlex
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal

import pytest
import yaml

from cloudlet.simulator.topology import SimulatedLab as LabNames
from tests.support.lab.harness import LOOPBACK, NAME, PHONES, ROOT, SECONDS, Lab, wait_for

DOCS = ROOT / "docs"
README = ROOT / "README.md"
TUTORIAL = DOCS / "start" / "tutorial.md"
# The pages that each part of `make test-long` follows.
PAGES = {
    "manual": ("daily",),
    "manual_phones": ("phones",),
    "manual_apps": ("applications", "shop"),
    "manual_data": ("data",),
}
FOLDERS = ("start", "guides", "reference", "internals")
# The later recipes of its guide count on the phones that this one leaves, so it runs there, too.
_DEAD_PHONE = "phones#A phone is dead"
# What one fresh lab follows, in this order: guides, or single recipes as `guide#title`. A whole
# guide leaves out the recipes that stand here by themselves.
TOURS = {
    "daily": ("daily-commands", "security#Read or write a secret", "troubleshooting", "lab"),
    "phones": ("phones",),
    "data": (
        "updates#List available updates",
        "updates#Update an application",
        "updates#Undo an update",
        _DEAD_PHONE,
        "backups#Back up and restore",
    ),
    "applications": (
        "volumes",
        "applications",
        "updates",
        "builds",
        "domains",
        "applications#Remove an application",
    ),
    "shop": ("postgresql", "coffee-shop"),
}
FIRST_CONTACT = "Create a lab and adopt its phones"
# Before any title: what brings a lab and takes it away.
OPENING = "Before any heading"
_STEP = re.compile(
    r"^<!-- the lab: (?P<hands>.*?) -->$|^<!-- (?P<quick>quick) -->$"
    r"|^<!-- not run: (?P<reason>.*?) -->$"
    r"|^```(?P<kind>\w+)\n(?P<text>.*?)^```$|^## (?P<title>[^\n]*)$",
    re.MULTILINE | re.DOTALL,
)
# How the page writes the phones' addresses.
_NETWORK = "192.168.8.1"


@dataclass(frozen=True, kw_only=True)
class Step:
    """What is done: a shell script, a change of a file, or by a person's hands.

    ``before`` and ``after`` are what the change says of the file; of the lab's, under ``config``.
    """

    kind: Literal["sh", "diff", "hands"]
    text: str
    quick: bool

    @property
    def compose_file(self) -> str:
        """The compose file that a change is of, named in its first line; empty for the lab's."""
        named = re.match(r" # (\S+\.yml)\n", self.text)
        return named[1] if named and self.kind == "diff" else ""

    @property
    def before(self) -> dict[str, Any]:
        return self._side("-")

    @property
    def after(self) -> dict[str, Any]:
        return self._side("+")

    def _side(self, sign: str) -> dict[str, Any]:
        lines = (line for line in self.text.splitlines() if line[:1] in (sign, " "))
        return yaml.safe_load("\n".join(line[1:] for line in lines)) or {}


def recipes(page: str) -> dict[str, list[Step]]:
    """The steps of each recipe by its title, in the order of the page; without those not run.

    Raises:
        ValueError: a block is of a kind that nobody runs.
    """
    found: dict[str, list[Step]] = {}
    title, quick, kept_out = OPENING, False, False
    for match in _STEP.finditer(page):
        if match["title"]:
            title = match["title"]
        elif match["quick"]:
            quick = True
        elif match["reason"]:
            kept_out = True
        elif kept_out or match["kind"] in ("text", "yaml", "python"):
            kept_out = False
        else:
            kind = "hands" if match["hands"] else match["kind"]
            if kind not in ("sh", "diff", "hands"):
                raise ValueError(f"{title}: nobody runs a block of {kind}")
            text = match["hands"] or match["text"]
            found.setdefault(title, []).append(Step(kind=kind, text=text, quick=quick))
            quick = False
    return found


def changed(config: Mapping[str, Any], step: Step) -> dict[str, Any]:
    """``config`` with what the step removes, changes and adds, and all else as it was."""
    return _replaced(config, step.before, step.after)


def _replaced(value: Any, before: Any, after: Any) -> Any:
    if after is None and isinstance(before, dict):
        after = {}  # all that was named of the map goes
    if not isinstance(after, dict) or not isinstance(value, dict | None):
        return after
    result = dict(value or {})
    before = before if isinstance(before, dict) else {}
    for key in before.keys() - after.keys():
        del result[key]
    for key, now in after.items():
        result[key] = _replaced(result.get(key), before.get(key), now)
    return result


@dataclass(frozen=True, kw_only=True)
class Runner:
    """Runs steps on ``lab``, whose file for the stack ``stack`` is ``file``.

    ``environment`` is what a shell is given beside the lab's.
    """

    lab: Lab
    stack: str
    file: Path
    environment: Mapping[str, str] = field(default_factory=dict[str, str])

    def run(self, step: Step) -> str:
        """Returns what a script printed. If it fails, an AssertionError has that."""
        match step.kind:
            case "hands":
                self.lab.lab(*shlex.split(step.text)).ok()
            case "diff":
                written = yaml.safe_load(self.file.read_text())
                if step.compose_file:
                    self._change_compose_file(written["config"]["cloudlet:stacks"], step)
                else:
                    written["config"] = _simulated(changed(written["config"], step))
                self.file.write_text(yaml.safe_dump(written, sort_keys=False))
                if "cloudlet:names" in step.after:
                    # `make up` does this only for the lab dev.
                    self.lab.lab("up", str(len(PHONES)), f"--images-for={self.file}").ok()
            case "sh":
                return self._shell(step.text)
        return ""

    def follow(self, title: str, steps: list[Step]) -> None:
        """Runs a recipe. Afterwards, the swarm must have just the phones of the lab's file."""
        for step in steps:
            self.run(step)
        phones = yaml.safe_load(self.file.read_text())["config"]["cloudlet:phones"]
        wanted = set() if title == "Remove the lab" else set(phones)
        assert wait_for(lambda: self._members() == wanted, 90), title

    def _members(self) -> set[str]:
        """The nodes that are ready, from the first manager that answers."""
        for phone in PHONES:
            try:
                nodes = self.lab.on(phone, "docker node ls --format '{{.Hostname}} {{.Status}}'")
            except AssertionError:
                continue
            return {line.split()[0] for line in nodes.splitlines() if line.endswith(" Ready")}
        return set()

    def copy_of(self, compose_file: str) -> Path:
        """What is changed in place of a compose file of the checkout, beside it."""
        path = ROOT / compose_file
        return path.with_name(f"{self.stack}-{path.name}")

    def _change_compose_file(self, stacks: dict[str, Any], step: Step) -> None:
        copy = self.copy_of(step.compose_file)
        before = copy if copy.exists() else ROOT / step.compose_file
        document = changed(yaml.safe_load(before.read_text()), step)
        copy.write_text(yaml.safe_dump(document, sort_keys=False))
        for stack in stacks.values():
            if stack.get("file") == step.compose_file:
                stack["file"] = str(copy.relative_to(ROOT))

    def _shell(self, text: str) -> str:
        # Each simulated phone has its cable at a port of its own; this lab has its own loopback.
        script = text.replace("127.0.0.1", LOOPBACK).replace("school", self.stack)
        script = re.sub(r"(make adopt PHONE=phone-(\d))", rf"USB={LOOPBACK}:220\2 \1", script)
        # A person ends it by Ctrl-C.
        endless = r"(make (?:logs .+|forward .+|load-ui))"
        script = re.sub(endless, r"{ timeout -s INT 10 \1 || [ $? = 124 ]; }", script)
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", f'eval "$(make -s env)"\n{script}'],
            cwd=ROOT,
            env=self.lab.environment
            | {"STACK": self.stack, "YES": "1", "PULUMI_OPTION_CONFIG_FILE": str(self.file)}
            | dict(self.environment),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=SECONDS,
            check=False,
        )
        assert done.returncode == 0, f"{text}\n{done.stdout}"
        return done.stdout


def _simulated(config: dict[str, Any]) -> dict[str, Any]:
    """The page's addresses are made those of the simulated phones."""
    names = LabNames(name=NAME)
    for phone in config["cloudlet:phones"].values():
        if phone["address"].startswith(_NETWORK):
            simulated = names.phone(int(phone["address"].removeprefix(_NETWORK)))
            phone["address"] = simulated.address
            phone["ssh"] = {"host": LOOPBACK, "port": simulated.ssh_port}
    if floating := config.get("cloudlet:floatingAddress"):
        network = names.phone(1).address.rpartition(".")[0]
        config["cloudlet:floatingAddress"] = f"{network}.{floating.rpartition('.')[2]}"
        config.pop("cloudlet:entryAddress", None)
    return config


def opening() -> list[Step]:
    """The README's first commands, each by itself: `make up`, then `make test`."""
    before = recipes(README.read_text(encoding="utf-8"))[OPENING]
    (block,) = (step for step in before if not step.quick)
    return [Step(kind="sh", text=line, quick=False) for line in block.text.splitlines()]


def first_contact() -> list[Step]:
    """From blank phones to a lab, as the page about real phones has it."""
    return _of_guide("phones")[FIRST_CONTACT]


def tutorial() -> dict[str, list[Step]]:
    """From one blank phone to an application with HTTPS, and back."""
    return recipes(TUTORIAL.read_text(encoding="utf-8"))


@contextmanager
def fresh_lab(folder: Path) -> Iterator[Runner]:
    """Blank phones after the README's `make up`, as a lab with a name of its own."""
    lab = Lab(folder)
    lab.lab_up("--blank")
    lab.configure()
    with deployed(lab) as runner:
        yield runner


@contextmanager
def deployed(lab: Lab) -> Iterator[Runner]:
    """Puts the lab's file where a reader has it, and runs `make up`."""
    runner = Runner(lab=lab, stack=NAME, file=ROOT / f"Pulumi.{NAME}.yaml")
    # A killed run leaves its backup, and cloudlet never writes over one.
    _remove_written_files()
    runner.file.write_text(lab.config.read_text())
    try:
        runner.run(opening()[0])
        yield runner
    finally:
        _remove_written_files()


def follow_page(page: str, folder: Path) -> None:
    with fresh_lab(folder) as runner:
        for title, steps in of_page(page).items():
            print(title, flush=True)
            runner.follow(title, steps)


def _remove_written_files() -> None:
    for pattern in (f"Pulumi.{NAME}.yaml", f"stacks/{NAME}[.-]*.yml", f"backups/{NAME}.age"):
        for file in ROOT.glob(pattern):
            file.unlink()


def of_page(name: str) -> dict[str, list[Step]]:
    """The recipes of one of the ``TOURS``, for a running lab."""
    apart = {stop for tour in TOURS.values() for stop in tour} | {f"phones#{FIRST_CONTACT}"}
    apart.remove(_DEAD_PHONE)
    found: dict[str, list[Step]] = {}
    for stop in TOURS[name]:
        guide, _, chosen = stop.partition("#")
        written = _of_guide(guide)
        titles = [chosen] if chosen else [one for one in written if f"{guide}#{one}" not in apart]
        for title in titles:
            found.setdefault(title, []).extend(written[title])
    return found


def _of_guide(name: str) -> dict[str, list[Step]]:
    return recipes((DOCS / "guides" / f"{name}.md").read_text(encoding="utf-8"))


def following() -> dict[str, list[Step]]:
    """From a lab in a git repository to a computer that deploys each push."""
    return _of_guide("deploy-from-git")


def classroom() -> dict[str, list[Step]]:
    """From a new lab for a class, through a term, to the end of the holidays."""
    return _of_guide("class")


def quick() -> list[Any]:
    """The title and the quick steps of each recipe on any page, for a test of each."""
    pages = [page for folder in FOLDERS for page in sorted((DOCS / folder).glob("*.md"))]
    return [
        pytest.param(title, chosen, id=title)
        for page in (README, *pages)
        for title, steps in recipes(page.read_text(encoding="utf-8")).items()
        if (chosen := [step for step in steps if step.quick])
    ]
