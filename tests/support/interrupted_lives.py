"""Seeded lives of a stack whose `up` and undo are killed after any change, on an imitated lab.

Between two commands, the owner edits the files, and users write to each service that serves them.
A life raises AssertionError if it breaks a rule. `python -m tests.support.interrupted_lives FIRST
COUNT` runs a series.
"""

import random
import sys
import tempfile
from contextlib import suppress
from dataclasses import replace
from itertools import count
from pathlib import Path

import pytest

from cloudlet.operations.updates import undo, update
from cloudlet.operations.volumes import open_updates
from components.base.errors import CloudletError
from components.compose.identifiers import ROLLED_BACK_LABEL
from components.services.readiness.convergence import ENDED_LABEL
from components.stacks.rollouts import rollout
from components.storage.downgrades import downgrade_inputs
from components.storage.updates import journal
from tests.support.imitated_rollouts import LabWithRollouts

APP, WORKER, OTHER = "acme/app", "acme/worker", "acme/other"
RELEASES = 6
EDITS = ["tag"] * 5 + ["revert", "remove", "stop", "stack", "service"]
# The share of the edits that the owner takes back after their command.
REVERTED = 0.25
# The services beside the application. Only `worker` and `api` acknowledge writes.
COMPANIONS = ("db", "migrate", "setup", "worker", "api")
# About how many changes the updates make, from that of a small stack to a large one's rollback.
CHANGES = (10, 20, 55)
# The parsed files by their content, because parsing would take most of a life's time.
_SPECS = {}


class Life(LabWithRollouts):
    """``acknowledged`` has, by volume, the rows that must be in it."""

    def __init__(self, folder, monkeypatch, seed):
        super().__init__(folder, monkeypatch)
        # Only messages depend on these, which would take a third of a life's time.
        monkeypatch.setattr(rollout, "rotation_warning", lambda *_: "")
        monkeypatch.setattr(rollout.RolloutProvider, "reasons", lambda *_: ())
        self.chance = random.Random(seed)
        for _ in range(RELEASES):
            self.releases.publish(APP)
            self.releases.publish(WORKER)
        self.releases.publish(OTHER)
        self.companions = [name for name in COMPANIONS if self.chance.random() < 0.35]
        self.name, self.server, self.release = "x", "web", 0
        self.is_removed = self.is_stopped = False
        self.acknowledged, self.rows, self.story = {}, count(), [f"beside {self.companions}"]
        for number in range(1, RELEASES):
            self.chance.choice([self.broken, self.unhealthy, set(), set()]).add((APP, number))
        self.write_files()
        assert self.up() == 0
        self.serve()

    def write_files(self):
        app, other = f"{APP}:1.{self.release}.0", f"{OTHER}:1.0.0"
        needed = [name for name in self.companions if name in ("db", "migrate")]
        known = {
            "db": {"image": other, "volumes": ["db:/data"]},
            "api": {"image": other, "volumes": ["api:/data"]},
            "migrate": {"image": app, "volumes": ["data:/data"]},
            "setup": {"image": app, "volumes": ["data:/data"]},
            "worker": {
                "image": app.replace(APP, WORKER),
                "volumes": ["data:/data"],
                "depends_on": [self.server],
            },
        }
        services = {name: known[name] for name in self.companions}
        server = {"image": app, "volumes": ["data:/data"], "ports": ["8000:80"]}
        services[self.server] = server | {"depends_on": needed}
        used = {service["volumes"][0].partition(":")[0] for service in services.values()}
        document = {"services": services, "volumes": {key: {"name": f"x_{key}"} for key in used}}
        self.stacks = {} if self.is_removed else {self.name: document}

    def read_files(self):
        if (text := repr(self.stacks)) not in _SPECS:
            super().read_files()
            _SPECS[text] = self.specs
        self.specs = {}
        for name, spec in _SPECS[text].items():
            found = {key: replace(it, stopped=self.is_stopped) for key, it in spec.services.items()}
            self.specs[name] = replace(spec, services=found)

    def serve(self):
        for name, (_, volume) in self.tasks.items():
            key = name.partition("_")[2]
            if not volume or key in ("db", "migrate", "setup") or self.crashes(name):
                continue
            has_db = key == self.server and any(it == "x_db" for _, it in self.tasks.values())
            for written in (volume, *["x_db"] * has_db):
                self.data(written).rows.add(row := next(self.rows))
                self.acknowledged.setdefault(written, set()).add(row)

    def edit(self):
        match self.chance.choice(EDITS):
            case "tag":
                self.release = min(self.release + 1, RELEASES - 1)
            case "revert":
                self.release = max(self.release - 1, 0)
            case "remove":
                self.is_removed = not self.is_removed
            case "stop":
                self.is_stopped = not self.is_stopped
            case "stack":
                self.name, self.is_removed = "y" if self.name == "x" else "x", False
            case "service":
                self.server = "site" if self.server == "web" else "web"
        self.write_files()

    def step(self):
        files = self.name, self.server, self.release, self.is_removed, self.is_stopped
        for _ in range(self.chance.choice([0, 1, 1, 1, 2])):
            self.edit()
        others = [] if self.is_removed else [self.undo, self.resume_unattended]
        command = self.chance.choice([self.up] * 8 + [self.replace_data, *others])
        last, changes = self.chance.randrange(self.chance.choice(CHANGES)), count()
        self.tell(f"{command.__name__}, killed after change {last}")
        with suppress(CloudletError):
            self.kill(command, lambda: self.check_writers() or next(changes) == last)
        self.check_data()
        self.serve()
        self.time += self.chance.choice([1, 600])
        if self.chance.random() < REVERTED:
            self.name, self.server, self.release, self.is_removed, self.is_stopped = files
            self.write_files()

    def undo(self):
        try:
            undo.undo(self.application(self.name), yes=True)
        finally:
            if any(line.startswith("This rolls") for line in self.said) or self.is_undoing():
                self.acknowledged.clear()

    def is_undoing(self):
        return any(it.update.is_undo for it in journal.read_all(self.machines["a"]).values())

    def resume_unattended(self):
        if self.stage(self.name):
            update.update(replace(self.application(self.name), is_unattended=True), yes=False)

    def replace_data(self):
        """Does what `restore` and `cp` begin with."""
        open_updates.end(self.deployed, ["x_data"], self.said.append)
        assert not journal.read_all(self.machines["a"]), "an update outlives a restore"

    def tell(self, what):
        self.story += [*filter(None, self.said)]
        self.said.clear()
        self.story.append(
            f"== {self.name}_{self.server} 1.{self.release}, removed: {self.is_removed}, "
            f"stopped: {self.is_stopped}: {what}"
        )

    def check_writers(self):
        for keys in (("_web", "_site"), "_db", "_api"):
            servers = [name for name in self.tasks if name.endswith(keys)]
            assert len(servers) < 2, f"{servers} write one volume"

    def check_data(self):
        for volume, rows in self.acknowledged.items():
            assert rows <= self.data(volume).rows, f"{volume} has lost acknowledged writes"
        for name, release, schema in self.starts:
            assert release >= schema, f"{name} has started on data of a newer version"

    def is_kept_ended(self, name):
        return name.endswith("_setup") and ENDED_LABEL in self.swarm.get(name, {}).get("Labels", ())

    def end(self):
        self.tell("the last up")
        has_failed = self.up()
        self.check_data()
        assert not journal.read_all(self.machines["a"]), "an update outlives the next up"
        wanted = [] if self.is_stopped else downgrade_inputs.declared(self.specs.values())
        # A completed task is not repeated for a handover.
        wanted = [it for it in wanted if not self.is_kept_ended(it)]
        idle = [name for name in wanted if name not in self.tasks]
        assert not idle or (has_failed and self.name in "".join(self.said)), f"{idle} do not run"
        if not has_failed:
            images = {name: image for name, (image, _) in self.tasks.items()}
            assert images == {name: self.planned[name] for name in wanted}, "other versions run"
            labels = (self.swarm[name]["Labels"] for name in wanted)
            assert not any(ROLLED_BACK_LABEL in it for it in labels), "status reports a rollback"
            revisions = {**self.revisions}
            assert (self.up(), self.revisions) == (0, revisions), "a second up changes a service"


class LifeWithMovingPort(Life):
    """Also moves a port among three services without data, which start before the server."""

    CHAIN = ("first", "second", "third")
    owner = "first"

    def edit(self):
        self.owner = self.chance.choice(self.CHAIN)
        super().edit()

    def write_files(self):
        super().write_files()
        for services in (document["services"] for document in self.stacks.values()):
            for number, name in enumerate(self.CHAIN):
                services[name] = {"image": f"{OTHER}:1.0.0", "depends_on": self.CHAIN[:number]}
            services[self.owner]["ports"] = ["9000:80"]
            services[self.server]["depends_on"].append("third")

    def tell(self, what):
        super().tell(f"{what}; {self.owner} has the port")

    def end(self):
        super().end()
        assert "already in use" not in "".join(self.said), "a port blocks the last up"


def live(seed, folder, kind=Life):
    with pytest.MonkeyPatch.context() as patch:
        life = kind(folder, patch, seed)
        try:
            for _ in range(life.chance.randint(1, 5)):
                life.step()
                if life.is_undoing():
                    # The owner has asked for that rollback, which the next command ends.
                    life.acknowledged.clear()
            life.end()
        except AssertionError as error:
            life.tell("the end")
            faults = f"broken {sorted(life.broken)}, unhealthy {sorted(life.unhealthy)}"
            error.add_note("\n".join([f"seed {seed}: {faults}", *life.story]))
            raise


if __name__ == "__main__":
    first, number = map(int, sys.argv[1:])
    with tempfile.TemporaryDirectory() as temporary:
        for one in range(first, first + number):
            live(one, Path(temporary))
    print(f"{number} lives have passed")
