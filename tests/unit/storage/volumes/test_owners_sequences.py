"""Seeded sequences of an owner's edits and commands, checked against what really is in the data.

No service silently starts on empty, stale or newer data, and no harmless step is refused.
"""

import copy
import os
import random
import re
from contextlib import ExitStack

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import undo, update
from tests.support.imitated_lab import ImitatedLab
from tests.support.two_computers import Household

SEEDS = int(os.environ.get("CLOUDLET_SEQUENCES", "60"))
FAST_SEEDS = 3
STEPS = 16
SERVER, PARTNER, BROWSER = "acme/server", "acme/partner", "acme/browser"


class Owner:
    """Has an application of two images, and at times a second stack, z. ``rows`` are those that
    the application must have. ``undoable`` has volume, release and rows before the last update."""

    def __init__(self, seed, folder, monkeypatch):
        self.chance, self.story, self.schemas = random.Random(seed), [], {}
        evidence = ("date", "label", "date", "nothing")[seed % 4]
        self.lab = ImitatedLab(folder, monkeypatch, evidence)
        for name in (SERVER, PARTNER, SERVER, PARTNER, BROWSER):
            self.lab.releases.publish(name)
        source = self.chance.choice(["data", "./data"])
        self.files = {"stack": "x", "service": "web", "source": source, "tag": self.some_tag()}
        if source == "./data":
            (folder / "data").mkdir()
            for name in ("app.db-wal", "photo", "upload"):
                (folder / "data" / name).write_text(name)
        self.rows, self.undoable, self.tasks = self.lab.local_rows(), None, {}
        self.edit()

    def live(self):
        steps = [
            *[self.release, self.retag, self.update, self.undo, self.second_stack] * 2,
            *(self.rename_service, self.rename_stack, self.tidy, self.take_over, self.lose_lock),
        ]
        for number in range(STEPS):
            self.write(f"row {number}")
            self.lab.said, self.lab.starts, self.tasks = [], [], dict(self.lab.tasks)
            step = self.chance.choice(steps)
            self.story.append(step.__name__)
            step()

    @property
    def service(self):
        return f"{self.files['stack']}_{self.files['service']}"

    @property
    def volume(self):
        return self.lab.tasks[self.service][1]

    @property
    def said(self):
        return "\n".join(self.lab.said)

    def runs(self, service=""):
        return self.lab.releases.number(self.lab.tasks[service or self.service][0])

    def backups(self):
        """Returns the names of the application's pre-update backups."""
        purpose = f"before-update {self.files['stack']}"
        volumes = (it for phone in self.lab.machines.values() for it in phone.volumes.items())
        return {name for name, it in volumes if it.purpose == purpose}

    def some_tag(self):
        number = self.chance.randint(0, self.lab.releases.newest[PARTNER])
        return self.chance.choice(["latest", "1", f"1.{number}.0", f"1.{number}.0"])

    def write(self, row):
        for _, volume in self.lab.tasks.values():
            if volume and volume != self.volume:
                self.lab.data(volume).rows.add("of the second stack")
        # In a mirrored folder, the computer owns this file.
        deleted = {"upload"} if self.lab.data(self.volume).is_imported else set()
        self.rows = self.rows - deleted | {row}
        self.lab.data(self.volume).rows = {*self.rows}

    def save(self):
        files = self.files
        server = {"image": SERVER + ":${TAG}", "volumes": [f"{files['source']}:/data"]}
        services = {files["service"]: server, "ml": {"image": PARTNER + ":${TAG}"}}
        self.lab.stacks = {files["stack"]: {"services": services, "volumes": {"data": {}}}}
        self.lab.variables = {"TAG": files["tag"]}
        if files.get("second"):
            image, mount, volume = files["second"]
            self.lab.stacks["z"] = {
                "services": {"job": {"image": image, "volumes": [mount]}},
                "volumes": {"data": {"external": True, "name": volume} if volume else {}},
            }

    # What must hold

    def is_downgrade(self):
        """Whether the last `up` was to give a service data of a later release."""
        return any(
            self.lab.releases.number(self.lab.planned[f"{stack}_{key}"])
            < self.schemas.get((service.image.partition(":")[0], volume), 0)
            for stack, spec in self.lab.specs.items()
            for key, service in spec.services.items()
            if service.image.startswith("acme/")
            for one in spec.services.values()
            for volume in one.pinned_volumes
        )

    def note_schemas(self):
        """Remembers the highest release of each image that a volume's stacks have run."""
        for name, (image, _) in self.lab.tasks.items():
            for other, (_, volume) in self.lab.tasks.items():
                key = image.partition(":")[0], volume
                if name[0] == other[0]:
                    self.schemas[key] = max(self.schemas.get(key, 0), self.runs(name))

    def check_starts(self):
        for name, number, schema in self.lab.starts:
            image, volume = self.lab.tasks.get(name, ("", ""))
            was_there = any(
                (it.partition("@")[2], own, key[0]) == (image.partition("@")[2], volume, name[0])
                for key, (it, own) in self.tasks.items()
            )
            if number < schema and image.startswith(SERVER) and not was_there:
                told = f"{name}.*(older|cannot tell)|gets .* as the new version has left it"
                assert re.search(told, self.said), "an old version has silently met newer data"
                # The owner has accepted that this release can read the data.
                self.lab.data(volume).schema = number
        self.note_schemas()

    def check_rows(self, former=""):
        found = self.lab.data(self.volume).rows
        if found != self.rows:
            assert former not in ("", self.volume), "the application's data has changed"
            assert f"`name: {former}`" in self.said, "nothing names the volume with the data"
            assert not found or "empty volume" not in self.said, "stale data is called empty"
            self.rows = {*found}

    # What the owner does

    def edit(self, **changes):
        """Deploys an edit. If `up` refuses it, the owner forces or reverts it."""
        self.story.append(str(changes or self.files))
        former = self.tasks.get(self.service, ("", ""))[1]
        before = self.files, copy.deepcopy(self.lab.looked_up)
        was_called, self.files = self.service, self.files | changes
        self.save()
        backups, ran = self.backups(), self.tasks.get(was_called)
        is_refused = self.lab.up()
        leaves_data = "leaves its data" in self.said
        if self.lab.releases.evidence != "nothing":
            assert "cannot tell" not in self.said, "evidence is not used"
            if (is_refused and not leaves_data) or "goes back" in self.said:
                assert self.is_downgrade(), "a harmless edit is called a downgrade"
        is_intended = "`update` installed" not in self.said
        if is_refused and is_intended and (leaves_data or self.chance.random() < 0.5):
            is_refused = self.lab.up(force=" ".join(self.lab.stacks))
            assert not is_refused, "the owner's consent is not enough"
        if is_refused:
            self.files, self.lab.looked_up = before
            self.save()
            assert not self.lab.up(), "the files of the running lab are refused"
        if self.backups() - backups:
            # An undo goes back to this backup. It has no version for a stack that is new.
            is_known = ran and was_called[0] == self.service[0]
            self.undoable = (self.lab.releases.number(ran[0]), {*self.rows}) if is_known else None
        self.check_starts()
        self.check_rows(former)

    def release(self):
        releases = self.lab.releases
        if releases.newest[SERVER] == releases.newest[PARTNER]:
            releases.publish(SERVER)
        if self.chance.random() < 0.7:
            releases.publish(PARTNER)

    def retag(self):
        self.edit(tag=self.some_tag())

    def rename_service(self):
        self.edit(service=self.chance.choice(["web", "app", "site"]))

    def rename_stack(self):
        self.undoable = None
        if self.chance.random() < 0.3:
            self.story.append("after down")
            self.lab.end_swarm()
        self.edit(stack=chr(ord(self.files["stack"]) - 1), second=None)

    def second_stack(self):
        server = f"{SERVER}:{self.some_tag()}"
        kinds = [
            (server, "data:/data", self.volume),
            (server, "data:/data", ""),
            (f"{BROWSER}:1.0.0", "data:/files:ro", self.volume),
        ]
        self.edit(second=None if self.files.get("second") else self.chance.choice(kinds))

    def tidy(self):
        for file in sorted(self.lab.folder.glob("data/*"))[:1]:
            file.unlink()
        self.edit()

    def lose_lock(self):
        """A merge keeps the versions, but not the entry of the last update."""
        if self.undoable:
            self.lab.lock_text = re.sub(r" {4}lastUpdate:\n( {6}.*\n)+", "", self.lab.lock_text)

    def update(self):
        stack = self.files["stack"]
        before, last = (self.runs(), {*self.rows}), self.lab.locks.own(stack).last_update
        was_level = self.runs() == self.runs(f"{stack}_ml")
        update.update(self.lab.application(stack), yes=True)
        assert self.runs() >= before[0] or "older" in self.said
        if was_level:
            assert self.runs() == self.runs(f"{stack}_ml"), "an update has split the application"
        if (made := self.lab.locks.own(stack).last_update) != last:
            self.undoable = before if made.volumes else None
        self.check_starts()
        self.check_rows()

    def undo(self):
        if not self.undoable:
            return
        number, rows = self.undoable
        image, volume = self.tasks.get("z_job", ("", ""))
        migrates = image.startswith(SERVER) and volume == self.volume
        try:
            undo.undo(self.lab.application(self.files["stack"]), yes=True)
        except OperationError as error:
            self.lab.said.append(str(error))
            assert self.lab.tasks == self.tasks, "a failed undo has stopped a service"
            assert migrates, "a harmless undo is refused"
            assert self.runs("z_job") > number, "a harmless undo is refused"
        else:
            assert self.runs() == number, "undo has kept the new version"
            assert self.lab.tasks.keys() == self.tasks.keys(), "undo has left a service stopped"
            kept = self.lab.machines[self.lab.labels[self.volume][0]].volumes.items()
            assert any(it.rows == self.rows and name in self.said for name, it in kept)
            if migrates and self.runs("z_job") > number:
                assert "cannot tell" in self.said, "a second stack migrates the old data again"
            self.rows, self.undoable = rows, None
            self.lab.data(self.volume).schema = number
        self.check_rows()

    def take_over(self):
        lab, toss = self.lab, lambda: self.chance.random() < 0.5
        lab.has_new_router, lab.off = toss(), {"b"} if toss() else set()
        lab.has_leader = not lab.has_new_router or toss()
        if is_elsewhere := toss():
            lab.lose_state()
        self.story.append(f"{lab.has_new_router=} {lab.has_leader=} {lab.off=} {is_elsewhere=}")
        # Then only the absent phone knows what it ran.
        may_move = is_elsewhere and lab.off and not lab.has_leader
        is_held = lab.take_over()
        if lab.off:
            assert is_held, "a stack has started without its phone"
            lab.off = set()
            is_held = lab.up()
        assert not is_held, "a harmless take-over is refused"
        assert may_move or lab.tasks == self.tasks, "take-over has changed a version"
        self.check_starts()
        self.check_rows()


@pytest.mark.parametrize(
    "seed",
    [pytest.param(it, marks=[pytest.mark.integration] * (it >= FAST_SEEDS)) for it in range(SEEDS)],
)
def test_no_service_silently_gets_wrong_data_and_no_harmless_step_is_refused(
    seed, tmp_path, monkeypatch
):
    owner = Owner(seed, tmp_path, monkeypatch)
    try:
        owner.live()
    except (AssertionError, OperationError) as error:
        error.add_note(f"steps: {' '.join(owner.story)}\nlast output: {owner.said}")
        raise


@pytest.mark.integration
@pytest.mark.parametrize("seed", range(SEEDS // 10))
def test_each_file_and_row_is_served_or_was_removed_by_its_owner_or_status_names_it(
    seed, tmp_path, monkeypatch
):
    with ExitStack() as exits:
        owner = Household(seed, tmp_path, monkeypatch, exits)
        try:
            owner.live()
        except (AssertionError, OperationError) as error:
            error.add_note(f"steps: {' '.join(owner.story)}")
            raise
