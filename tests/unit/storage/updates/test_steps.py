"""The real steps of an update, in seeded lives of an imitated lab with kills and failovers."""

import random
from dataclasses import dataclass, field, replace

import pytest

from components.images.versions.image_lock import Locked
from components.images.versions.update_record import Stage, Update
from components.storage.updates import steps
from components.storage.updates.steps import DataLocations, Purpose, UpdateError

VOLUMES = ("app_db", "app_files")
PHONES = ("a", "b", "c")
SEEDS = range(1500)


class KilledError(BaseException):
    """No handler of the steps gets it."""


@dataclass
class Files:
    """Two copies with hard links share one of these."""

    schema: int = 1
    rows: set = field(default_factory=set)

    def copy(self):
        return Files(self.schema, {*self.rows})


def copied(live, marks):
    return {volume: files.copy() for volume, files in live.items()}, dict(marks)


def versions(number):
    return {"app_web": Locked(image=f"app:{number}", digest=f"sha256:{'0' * 64}", platforms=())}


def number_of(found):
    return int(found["app_web"].image.partition(":")[2])


class World:
    """Phones, Swarm and a journal. Before, inside and after each step, anything may happen."""

    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.is_protected = seed % 2 == 0
        self.home, self.standby, self.off = "a", "b", set()
        self.live = {volume: Files() for volume in VOLUMES}
        self.marks = {}
        self.snapshot = copied(self.live, self.marks)
        self.copies, self.purposes = {}, {}
        self.version, self.is_started, self.bad = 1, True, set()
        self.journal, self.last = None, None
        self.acknowledged, self.excused, self.said = set(), set(), []
        self.clock, self.trouble = 1000, 0.0

    # What happens by itself, or by the user's hand.

    def moment(self):
        self.clock += 1
        self.serve()
        if self.chance.random() < 0.2:
            self.send()
        if self.chance.random() < self.trouble:
            faults = [self.kill] * 6 + [self.cut, self.cut, self.switch_on, self.fail_over]
            self.chance.choice([*faults, self.fail_over, self.power_cut, self.lose_copy])()

    def serve(self):
        if not self.is_started or self.home in self.off:
            return
        found = [files.schema for files in self.live.values()]
        assert max(found) <= self.version, f"version {self.version} has started on data of {found}"
        if older := [it for it in self.live.values() if it.schema < self.version]:
            older[0].schema = self.version
            return
        for volume, files in self.live.items():
            files.rows.add((volume, self.clock, self.version))
            self.acknowledged.add((volume, self.clock, self.version))

    def send(self):
        if self.is_protected and not self.off & {self.home, self.standby}:
            self.snapshot = copied(self.live, self.marks)

    def kill(self):
        raise KilledError

    def cut(self):
        self.off.add(self.chance.choice(PHONES))

    def power_cut(self):
        self.off |= {*PHONES}
        raise KilledError

    def switch_on(self):
        self.off.clear()

    def fail_over(self):
        """The old home sets its unsent writes aside, and becomes the standby."""
        if not self.is_protected or self.standby in self.off:
            return
        self.off.add(self.home)
        for volume, files in self.live.items():
            self.copies[f"{volume}.moved-failover-{self.clock}", self.home] = files
            self.said.append(f"{volume}.moved-failover-{self.clock}")
        self.live, self.marks = copied(*self.snapshot)
        self.home, self.standby = self.standby, self.home

    def lose_copy(self):
        if self.copies and self.chance.random() < 0.3:
            self.excused |= self.copies.pop(self.chance.choice(sorted(self.copies))).rows

    def between_runs(self):
        self.chance.choice([self.switch_on, self.switch_on, self.move, self.serve])()

    def move(self):
        if not self.off:
            self.home, self.standby = self.chance.sample(PHONES, 2)
            self.live, self.marks = copied(self.live, self.marks)
            self.send()

    def need(self, *phones):
        self.moment()
        if silent := self.off & {*phones}:
            raise UpdateError(f"{silent} does not answer")

    def at_home(self, phone):
        self.need(phone)
        if phone != self.home:
            raise UpdateError("this phone does not serve the volume")
        assert not self.is_started, "a service runs while its files are copied"

    # steps.Lab

    def now(self):
        return self.clock

    def echo(self, line):
        self.said.append(line)

    def record(self, update):
        self.moment()
        self.journal = update
        self.moment()

    def close(self):
        self.moment()
        self.journal = None
        self.moment()

    def locate(self, volumes):
        self.need(self.home)
        holders = {}
        for name, phone in self.copies:
            if phone not in self.off:
                holders.setdefault(name, []).append(phone)
        return DataLocations(
            homes=dict.fromkeys(volumes, self.home),
            holders=holders,
            unreachable=dict.fromkeys(self.off, "It is off"),
            in_stores=volumes if self.is_protected else (),
        )

    def stop(self, _spared=()):
        self.moment()
        if len(self.off) > 1:
            raise UpdateError("no manager answers")
        self.is_started = False
        self.moment()

    def prepare(self, _volume, _name, phone, _purpose):
        self.need(phone)

    def keep(self, volume, name, phone, purpose):
        is_replaced, self.purposes[name] = purpose is not Purpose.BEFORE_UPDATE, purpose
        self.at_home(phone)
        self.copies.pop((name, phone), None)
        self.at_home(phone)
        files = self.live[volume]
        self.copies[name, phone] = files if is_replaced and not self.is_protected else files.copy()
        self.moment()

    def put_back(self, name, source, volume, home, mark):
        self.need(source)
        self.at_home(home)
        if (name, source) not in self.copies:
            raise UpdateError(f"the volume {name} is not here")
        files = self.copies[name, source]
        is_linked = source == home and not self.is_protected and self.chance.random() < 0.5
        self.live[volume] = files if is_linked else files.copy()
        self.at_home(home)
        self.marks[volume] = mark
        self.moment()
        return not is_linked

    def kept(self, purpose):
        copies = (it for it in self.copies if self.purposes.get(it[0]) is purpose)
        return [(name, phone) for name, phone in copies if phone not in self.off]

    def await_standby(self, volumes, home, mark):
        while any(self.snapshot[1].get(volume) != mark for volume in volumes):
            self.at_home(home)
            if self.standby in self.off:
                raise UpdateError("the standby takes no snapshot")

    def drop(self, name, phone):
        self.need(phone)
        files = self.copies.pop((name, phone), Files())
        if self.purposes.get(name) is Purpose.FAILED_UPDATE:
            self.excused |= {row for row in files.rows if row[2] in self.bad}
        self.moment()

    def start_old(self):
        self.start(number_of(self.journal.old))
        return ""

    def lacks_room(self, _name, _phone):
        return False

    def kept_as(self, name, phone):
        return f"{phone} keeps {name}"

    def start_present(self):
        self.start(self.version)

    def start(self, version):
        self.need(self.home)
        self.version, self.is_started = version, True
        self.moment()

    # The user

    def fails(self):
        for _ in range(4):
            self.moment()
        return self.version in self.bad

    def command(self, *, undo):
        """Does the steps in the order of `up`, or of an undo. Returns the outcome."""
        self.clock += 2
        if undo and (last := self.journal or self.last):
            self.last = self.last if self.journal else None
            return self.roll_back(replace(last, is_undo=True))
        if not self.journal:
            self.bad |= {self.clock} if self.chance.random() < 0.6 else set()
            old, new = versions(self.version), versions(self.clock)
            steps.back_up(
                Update(stage=Stage.COPYING, began=self.clock, old=old, new=new, volumes=VOLUMES),
                self,
            )
        update = self.journal
        if update.stage is not Stage.TRYING:
            return self.roll_back(update)
        self.start(number_of(update.new))
        if self.fails():
            return self.roll_back(update)
        self.last = steps.installed(update)
        steps.finish(update, self)
        return "installed"

    def roll_back(self, update):
        if self.last and self.last.began == update.began:
            self.last = None
        return "rolled back" if steps.roll_back(update, self).is_done else "backup missing"

    def assert_no_write_has_vanished(self):
        served = {row for files in self.live.values() for row in files.rows}
        said = " ".join(self.said)
        named = {row for (name, _), it in self.copies.items() if name in said for row in it.rows}
        assert not self.acknowledged - served - named - self.excused


def live(world):
    """Several commands in troubled times, and then one in peace. Returns the outcomes."""
    outcomes = set()
    for _ in range(world.chance.randint(1, 8)):
        world.trouble = world.chance.choice((0, 0.02, 0.05, 0.15))
        try:
            outcomes.add(world.command(undo=world.chance.random() < 0.3))
        except KilledError, UpdateError:
            world.between_runs()
    world.trouble = 0
    world.switch_on()
    if world.journal:
        outcomes.add(world.command(undo=False))
    assert (world.journal, world.is_started) == (None, True)
    world.fail_over()
    world.serve()
    world.assert_no_write_has_vanished()
    return outcomes


@pytest.mark.integration
def test_no_old_version_meets_migrated_data_no_write_vanishes_and_one_more_run_ends_it():
    outcomes = set()
    for seed in SEEDS:
        try:
            outcomes |= live(World(seed))
        except AssertionError as error:
            error.add_note(f"seed {seed}")
            raise
    assert outcomes == {"installed", "rolled back", "backup missing"}


@pytest.mark.parametrize("seed", [0, 1])
def test_a_kill_at_each_moment_of_a_failing_update_ends_with_the_old_version_and_every_row(seed):
    class KilledOnce(World):
        left = 0

        def moment(self):
            super().moment()
            self.left -= 1
            if not self.left:
                raise KilledError

        def fails(self):
            self.bad = {self.version}
            return super().fails()

    for moment in range(2, 1000):
        world = KilledOnce(seed)
        world.left = moment
        try:
            world.command(undo=False)
        except KilledError:
            assert world.command(undo=False) == "rolled back"
        else:
            break
        assert (world.version, world.is_started) == (1, True)
        served = {row for files in world.live.values() for row in files.rows}
        assert served == {row for row in world.acknowledged if row[2] == 1}
    assert moment > 30


def test_giving_up_during_the_copy_leaves_no_copy():
    class KilledInCopy(World):
        def keep(self, *arguments):
            super().keep(*arguments)
            raise KilledError

    world = KilledInCopy(1)
    with pytest.raises(KilledError):
        world.command(undo=False)
    assert world.command(undo=True) == "rolled back"
    assert not world.copies


def test_any_number_of_updates_leaves_one_backup_and_the_data_of_one_failed_version():
    world = World(1)
    outcomes = [world.command(undo=False) for _ in range(20)]
    assert min(map(outcomes.count, ("installed", "rolled back"))) > 2
    purposes = sorted(world.purposes[name] for name, _ in world.copies)
    assert purposes == sorted([Purpose.BEFORE_UPDATE, Purpose.FAILED_UPDATE] * len(VOLUMES))


class WithoutStandby(World):
    def await_standby(self, *_):
        pass


class WithoutSettingAside(World):
    def keep(self, volume, name, phone, purpose):
        if purpose is Purpose.BEFORE_UPDATE:
            super().keep(volume, name, phone, purpose)


class WithoutHolding(World):
    def between_runs(self):
        self.is_started = True
        super().between_runs()


class WithEarlyVersion(World):
    def record(self, update):
        super().record(update)
        if update.stage is Stage.RESTORING:
            self.journal = replace(update, stage=Stage.RESTARTING, copies={})


@pytest.mark.parametrize(
    "broken", [WithoutStandby, WithoutSettingAside, WithoutHolding, WithEarlyVersion]
)
def test_the_lives_notice_a_missing_safeguard(broken):
    with pytest.raises(AssertionError):
        list(map(live, map(broken, SEEDS)))
