"""The real steps of an update, in seeded lives of an imitated lab with kills and failovers."""

import random
from dataclasses import dataclass, field, replace

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import steps
from cloudlet.operations.updates.steps import DataLocations, UpdateOutcome
from components.images.image_lock import Locked
from components.images.lock_file import StackLock
from components.images.update_record import Stage, Update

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
    """Phones, Swarm and a lock file. Before, inside and after each step, anything may happen."""

    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.is_protected = seed % 2 == 0
        self.home, self.standby, self.off = "a", "b", set()
        self.live = {volume: Files() for volume in VOLUMES}
        self.marks = {}
        self.snapshot = copied(self.live, self.marks)
        self.kept = {}
        self.version, self.is_started, self.bad = 1, True, set()
        self.own = StackLock(images=versions(1))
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
            self.kept[f"{volume}.moved-failover-{self.clock}", self.home] = files
            self.said.append(f"{volume}.moved-failover-{self.clock}")
        self.live, self.marks = copied(*self.snapshot)
        self.home, self.standby = self.standby, self.home

    def lose_copy(self):
        if self.kept and self.chance.random() < 0.3:
            self.excused |= self.kept.pop(self.chance.choice(sorted(self.kept))).rows

    def between_runs(self):
        self.chance.choice([self.switch_on, self.switch_on, self.deploy, self.move, self.serve])()

    def move(self):
        if not self.off:
            self.home, self.standby = self.chance.sample(PHONES, 2)
            self.live, self.marks = copied(self.live, self.marks)
            self.send()

    def deploy(self):
        """An `up`, which reads only the lock file."""
        self.version = number_of(self.own.images)
        self.is_started = not (self.own.update and self.own.update.holds_services)

    def need(self, *phones):
        self.moment()
        if silent := self.off & {*phones}:
            raise OperationError(f"{silent} does not answer")

    def at_home(self, phone):
        self.need(phone)
        if phone != self.home:
            raise OperationError("this phone does not serve the volume")
        assert not self.is_started, "a service runs while its files are copied"

    # steps.Lab

    def now(self):
        return self.clock

    def echo(self, line):
        self.said.append(line)

    def record(self, update):
        self.moment()
        last = self.own.last_update
        last = None if last and last.began == update.began else last
        self.own = StackLock(images=update.versions, update=update, last_update=last)
        self.moment()

    def close(self, update):
        self.moment()
        last = update if update.stage is Stage.DONE else self.own.last_update
        self.own = StackLock(images=update.versions, last_update=last)

    def locate(self, volumes):
        self.need(self.home)
        holders = {}
        for name, phone in self.kept:
            if phone not in self.off:
                holders.setdefault(name, []).append(phone)
        return DataLocations(
            homes=dict.fromkeys(volumes, self.home),
            holders=holders,
            unreachable=dict.fromkeys(self.off, "It is off"),
            in_stores=volumes if self.is_protected else (),
        )

    def stop(self, _update):
        self.moment()
        if len(self.off) > 1:
            raise OperationError("no manager answers")
        self.is_started = False
        self.moment()

    def keep(self, volume, name, phone, *, is_replaced):
        self.at_home(phone)
        self.kept.pop((name, phone), None)
        self.at_home(phone)
        files = self.live[volume]
        self.kept[name, phone] = files if is_replaced and not self.is_protected else files.copy()
        self.moment()

    def put_back(self, name, source, volume, home, mark):
        self.need(source)
        self.at_home(home)
        if (name, source) not in self.kept:
            raise OperationError(f"the volume {name} is not here")
        files = self.kept[name, source]
        is_linked = source == home and not self.is_protected and self.chance.random() < 0.5
        self.live[volume] = files if is_linked else files.copy()
        self.at_home(home)
        self.marks[volume] = mark
        self.moment()
        return not is_linked

    def release(self, _update):
        self.moment()

    def mismatch(self, update):
        return "" if self.version == number_of(update.versions) else "a different version runs"

    def await_standby(self, volumes, home, mark):
        while any(self.snapshot[1].get(volume) != mark for volume in volumes):
            self.at_home(home)
            if self.standby in self.off:
                raise OperationError("the standby takes no snapshot")

    def drop(self, name, phone):
        self.need(phone)
        self.kept.pop((name, phone), None)
        self.moment()

    def up(self):
        self.moment()
        # A different stack may fail, before this one starts or afterwards.
        if len(self.off) > 1 or self.chance.random() < self.trouble:
            return False
        self.deploy()
        self.moment()
        return self.home not in self.off and self.chance.random() >= self.trouble

    def resume(self, update):
        self.need(self.home)
        self.version, self.is_started = number_of(update.old), True
        self.moment()

    def watch(self, _update):
        for _ in range(4):
            self.moment()
        return "it keeps failing" if self.version in self.bad else ""

    # The user

    def command(self, *, undo):
        """As the command does it."""
        pending = self.own.update
        self.clock += 2
        if undo and (last := pending or self.own.last_update):
            pending = steps.undoing(last, self.clock)
        elif not pending:
            old, new = number_of(self.own.images), self.clock
            self.bad |= {new} if self.chance.random() < 0.6 else set()
            pending = Update(
                stage=Stage.COPYING,
                began=self.clock,
                old=versions(old),
                new=versions(new),
                volumes=VOLUMES,
            )
        return steps.run(pending, self)

    def assert_no_write_has_vanished(self):
        served = {row for files in self.live.values() for row in files.rows}
        said = " ".join(self.said)
        named = {row for (name, _), it in self.kept.items() if name in said for row in it.rows}
        assert not self.acknowledged - served - named - self.excused


def live(world):
    """Several commands in troubled times, and then one in peace. Returns the outcomes."""
    outcomes = set()
    for _ in range(world.chance.randint(1, 8)):
        world.trouble = world.chance.choice((0, 0.02, 0.05, 0.15))
        try:
            outcomes.add(world.command(undo=world.chance.random() < 0.3).outcome)
        except (KilledError, OperationError):
            world.between_runs()
    world.trouble = 0
    world.switch_on()
    if world.own.update:
        outcomes.add(world.command(undo=False).outcome)
    assert world.own.update is None
    assert (world.is_started, world.version) == (True, number_of(world.own.images))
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
    # This Swarm always takes the version that it is given. test_whole_commands.py has the other.
    assert outcomes == {*UpdateOutcome} - {UpdateOutcome.WRONG_VERSION}


@pytest.mark.parametrize("seed", [0, 1])
def test_a_kill_at_each_moment_of_a_failing_update_ends_with_the_old_version_and_every_row(seed):
    class KilledOnce(World):
        left = 0

        def moment(self):
            super().moment()
            self.left -= 1
            if not self.left:
                raise KilledError

        def watch(self, update):
            self.bad = {number_of(update.new)}
            return super().watch(update)

    for moment in range(2, 1000):
        world = KilledOnce(seed)
        world.left = moment
        try:
            world.command(undo=False)
        except KilledError:
            assert world.command(undo=False).outcome is UpdateOutcome.ROLLED_BACK
        else:
            break
        assert (world.version, world.is_started) == (1, True)
        served = {row for files in world.live.values() for row in files.rows}
        assert served == {row for row in world.acknowledged if row[2] == 1}
    assert moment > 30


def test_giving_up_during_the_copy_leaves_no_copy():
    class KilledInCopy(World):
        def keep(self, *arguments, is_replaced):
            super().keep(*arguments, is_replaced=is_replaced)
            raise KilledError

    world = KilledInCopy(1)
    with pytest.raises(KilledError):
        world.command(undo=False)
    assert world.command(undo=True).outcome is UpdateOutcome.ROLLED_BACK
    assert not world.kept


def test_a_rollback_that_the_user_declines_leaves_version_and_data():
    def decline(_update):
        raise OperationError("nothing was done")

    world = World(1)
    world.bad = {2}
    update = Update(stage=Stage.COPYING, began=1, old=versions(1), new=versions(2), volumes=VOLUMES)
    with pytest.raises(OperationError):
        steps.run(update, world, decline)
    assert (world.own.update.stage, world.version, world.is_started) == (Stage.TRYING, 2, True)
    assert {row for files in world.live.values() for row in files.rows} == world.acknowledged


class WithoutStandby(World):
    def await_standby(self, *_):
        pass


class WithoutSettingAside(World):
    def keep(self, *arguments, is_replaced):
        if not is_replaced:
            super().keep(*arguments, is_replaced=False)


class WithoutHolding(World):
    def deploy(self):
        super().deploy()
        self.is_started = True


class WithEarlyVersion(World):
    def record(self, update):
        super().record(update)
        if update.stage is Stage.RESTORING:
            self.own = replace(self.own, images=update.old, update=replace(update, volumes=()))


@pytest.mark.parametrize(
    "broken", [WithoutStandby, WithoutSettingAside, WithoutHolding, WithEarlyVersion]
)
def test_the_lives_notice_a_missing_safeguard(broken):
    with pytest.raises(AssertionError):
        list(map(live, map(broken, SEEDS)))
