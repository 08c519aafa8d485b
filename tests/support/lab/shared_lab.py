"""One deployed lab for all tests in a folder. tests/README.md has the rules for its scenarios."""

import hashlib
import os
import random
import secrets
import shutil
from itertools import chain, groupby

import pytest
import yaml

from tests.support.lab.harness import KINDS, NAME, ROOT, Lab, wait_for

KEEP = "CLOUDLET_KEEP_LAB"
SHUFFLE = "CLOUDLET_SHUFFLE"
# Not among pytest's temporary folders, because a kept lab outlives them.
HOME = ROOT / ".cloudlet" / "shared-labs" / NAME
# The tests of a scenario that have started and not passed.
UNFINISHED = pytest.StashKey[set[str]]()


def shared(deploy, *, phones=4, stack="dev", kinds=KINDS, firewall=True):
    """Returns the fixture `lab` for a folder's conftest.py. `deploy(lab)` gets blank phones, and
    must leave them healthy. `stack` is the name of the lab's Pulumi stack. With `firewall`, each
    phone has postmarketOS's, as a real one does."""
    if firewall:
        kinds = {phone: f"{words},firewall" for phone, words in kinds.items()}
    has_started = has_failed_to_start = False

    def connect():
        # A new object, so that no scenario sees the variables or the output of another one.
        made = Lab(HOME / "Jürgen M lab", phones)
        made.stack, made.kinds = stack, kinds
        return made

    def is_usable():
        if not _stamp().exists():
            return False
        return has_started or (is_kept() and _is_healthy(connect()))

    # For a test outside a class, this scope is the test itself.
    @pytest.fixture(scope="class")
    def lab(request, removed_at_the_end):
        nonlocal has_started, has_failed_to_start
        if has_failed_to_start:
            pytest.fail("the shared lab did not start; see the first error in this folder")
        if not is_usable():
            has_failed_to_start = True
            shutil.rmtree(HOME, ignore_errors=True)
            (HOME / "Jürgen M lab").mkdir(parents=True)
            blank = connect()
            blank.lab_up("--blank")
            blank.configure()
            deploy(blank)
            has_failed_to_start = False
        has_started = True
        forget()
        made = connect()
        configuration = made.config.read_bytes()
        yield made
        # Whoever keeps the lab is writing a scenario, and wants to repeat it after a failure.
        if not request.node.stash[UNFINISHED] or os.environ.get(KEEP):
            _clean_up(connect(), configuration)
            _stamp().write_text(_identity(request.path.parent))

    return lab


def _clean_up(lab, configuration):
    if lab.config.read_bytes() == configuration and _is_healthy(lab):
        return
    lab.config.write_bytes(configuration)
    lab.up().ok()
    _await_due_backups(lab)
    lab.operations("status", "--check").ok()


def _is_healthy(lab):
    return lab.operations("status", "--check").status == 0


def scenario_of(item):
    """A scenario is a test function, or a class whose tests run in their order."""
    return item.getparent(pytest.Class) or item


def unfinished(item):
    return scenario_of(item).stash.setdefault(UNFINISHED, set())


class OwnStack:
    """A scenario's stack. Its name is new in each run, because volumes outlive their stack."""

    def __init__(self, lab):
        self.lab = lab
        self.name = f"s{secrets.token_hex(3)}"
        self.file = lab.folder / f"{self.name}.yml"

    def write(self, text, key="file", **settings):
        """Writes the stack's file, and adds the stack to the lab's file, as `file` or `compose`.
        Run `up` afterwards."""
        self.file.write_text(text)
        stacks = yaml.safe_load(self.lab.config.read_text())["config"].get("cloudlet:stacks", {})
        change_settings(self.lab, stacks=stacks | {self.name: {key: str(self.file), **settings}})


def change_settings(lab, **changes):
    """Like `lab.configure`, but keeps the file's other settings."""
    content = yaml.safe_load(lab.config.read_text())
    for key, value in changes.items():
        if value is None:
            content["config"].pop(f"cloudlet:{key}", None)
        else:
            content["config"][f"cloudlet:{key}"] = value
    lab.config.write_text(yaml.safe_dump(content, sort_keys=False))


def is_kept():
    """Whether a usable shared lab runs, and should outlive this run of pytest."""
    return bool(os.environ.get(KEEP)) and _stamp().exists()


def forget():
    """Makes the next scenario start a new lab."""
    _stamp().unlink(missing_ok=True)


def forget_unless_of(folder):
    """All labs of one process use the same phones, so a test of another folder ends the lab."""
    if _stamp().exists() and _stamp().read_text() != _identity(folder):
        forget()


def shuffle(items):
    """Shuffles the scenarios of each shared lab among their places, if a seed is set."""
    if not (seed := os.environ.get(SHUFFLE)):
        return
    places = {}
    for place, item in enumerate(items):
        if _is_shared(item.path.parent):
            places.setdefault(item.path.parent, []).append(place)
    for own in places.values():
        in_order = (items[place] for place in own)
        scenarios = [list(tests) for _, tests in groupby(in_order, scenario_of)]
        random.Random(seed).shuffle(scenarios)
        for place, test in zip(own, chain.from_iterable(scenarios), strict=True):
            items[place] = test


def _stamp():
    """The file that exists only while the lab is deployed, healthy and between two scenarios."""
    return HOME / "usable"


def _is_shared(folder):
    conftest = folder / "conftest.py"
    return conftest.exists() and b"lab = shared(" in conftest.read_bytes()


def _identity(folder):
    """Changes with the folder's conftest.py, which says what is deployed."""
    code = (folder / "conftest.py").read_bytes() if _is_shared(folder) else b""
    return hashlib.sha256(os.fsencode(folder) + code).hexdigest()


def _await_due_backups(lab):
    """A replaced phone has no backups. The others would make new ones only within five minutes."""
    listing = "ls /var/lib/cloudlet/copies/due 2>/dev/null || true"
    due = [phone for phone in lab.value("phones") if lab.on(phone, listing)]
    for phone in due:
        lab.on(phone, "touch /run/cloudlet-copies.look")
    if due:
        wait_for(lambda: _is_healthy(lab), 90, pause=3)
