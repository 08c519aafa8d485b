"""The decision keeps the five rules of docs/guides/volumes.md in seeded lives of a lab.

A life knows the truth: which writes each copy has. The decision sees only what a scan would show.
"""

import os
import random
from dataclasses import dataclass, replace

import pytest

from components.placement.constraints import Node
from components.storage.failover import stores
from components.storage.failover.program.record import NOBODY, OFF, Record
from components.storage.volumes import advice, choosing
from components.storage.volumes.decision import DataState, decide
from components.storage.volumes.scan_model import Copy, Inventory, Kind, StoredHomes, VolumeScan
from tests.support.volume_scans import GROUP, IN_USE, VOLUME

pytestmark = pytest.mark.integration

PHONES = "abcd"
LIVES = 5 * int(os.environ.get("CLOUDLET_FUZZ", "100"))
STEPS = 60


@dataclass(frozen=True, kw_only=True)
class Data(Copy):
    """A copy with the times of its writes."""

    writes: frozenset[int] = frozenset()


class Life:
    """One volume on four phones. ``promised`` are the writes that must serve: all but those that
    a failover may lose, or that the owner has given up."""

    def __init__(self, seed):
        self.chance, self.now = random.Random(seed), 1_000_000
        self.copies, self.promised, self.log = [], frozenset(), []
        self.off, self.replaced, self.records = set(), set(), {}
        self.agreed, self.stored = Record(), StoredHomes()
        self.is_up, self.is_protected, self.had_data = False, self.chance.random() < 0.7, False
        self.labelled = ""

    # What the phones have.

    def find(self, phone, *kinds):
        return next((it for it in self.copies if it.phone == phone and it.kind in kinds), None)

    def change(self, copy, **facts):
        self.copies.remove(copy)
        self.copies.append(changed := replace(copy, **facts))
        return changed

    def set_aside(self, copy):
        name = f"{VOLUME}.moved-{self.now}-{len(self.copies)}"
        return self.change(copy, kind=Kind.SET_ASIDE, name=name, stack="", generation=0)

    def serving(self):
        if not self.is_up or self.labelled in self.off:
            return None
        if self.agreed.is_on:
            is_home = self.labelled == self.agreed.home
            return self.find(self.labelled, Kind.LIVE) if is_home else None
        return self.find(self.labelled, Kind.PLAIN)

    def scan(self):
        used = self.serving()

        def seen(copy):
            facts = {"users": IN_USE, "is_open": bool(copy.stack)} if copy is used else {}
            return replace(copy, **facts, is_empty=not copy.writes)

        inventories = {
            phone: Inventory(
                copies=[seen(it) for it in self.copies if it.phone == phone and it.is_on_phone],
                records={"s": self.records.get(phone, Record())},
                agreed={"s": self.agreed},
            )
            for phone in self.chance.sample(PHONES, len(PHONES))
            if phone not in self.off
        }
        return VolumeScan(
            nodes={phone: Node(name=phone, role="manager") for phone in PHONES},
            inventories=inventories,
            silent=sorted(self.off),
            replaced=sorted(self.replaced),
            stored=self.stored,
            archived=[copy for copy in self.copies if not copy.is_on_phone],
        )

    def propose(self, home, standby=NOBODY, spare=NOBODY, epoch=0):
        self.agreed = Record(epoch or self.agreed.epoch + 1, home, standby, spare)
        for phone in {home, standby} & {*PHONES} - self.off:
            self.records[phone] = self.agreed

    def any_phone(self, *without):
        return self.chance.choice([it for it in PHONES if it not in (*self.off, *without)] or [""])

    # What happens by itself.

    def write(self):
        if copy := self.serving():
            self.change(copy, writes=copy.writes | {self.now}, written=self.now)
            self.promised, self.had_data = self.promised | {self.now}, True

    def replicate(self):
        home, record = self.serving(), self.agreed
        if not home or not home.stack:
            return
        standby = record.standby
        if standby in self.off:
            self.propose(home.phone, spare=standby)
            return
        if standby == NOBODY:
            standby = self.any_phone(home.phone)
            if not standby or self.find(standby, Kind.LIVE):
                return
            self.propose(home.phone, standby, NOBODY if standby == record.spare else record.spare)
        if earlier := self.find(standby, Kind.SNAPSHOT):
            if earlier.generation == home.generation:
                self.copies.remove(earlier)
            else:
                self.set_aside(earlier)
        self.copies.append(replace(home, phone=standby, kind=Kind.SNAPSHOT))

    def take_over(self):
        record = self.agreed
        snapshot = self.find(record.standby, Kind.SNAPSHOT)
        if self.is_up and record.home in self.off and record.standby not in self.off and snapshot:
            self.promised = self.change(snapshot, kind=Kind.LIVE).writes
            self.propose(record.standby, spare=record.home)
            self.labelled = record.standby

    def step_down(self):
        phone = self.any_phone(self.agreed.home)
        if self.agreed.epoch and (copy := self.find(phone, Kind.LIVE)):
            self.records[phone] = self.agreed
            self.set_aside(copy)

    def schedule(self):
        if copy := self.serving():
            self.copies = [it for it in self.copies if it.is_on_phone]
            facts = {"kind": Kind.SCHEDULED, "stack": "", "generation": 0, "written": self.now}
            self.copies.append(replace(copy, **facts))

    def switch(self):
        """Mostly the phones that matter."""
        matter = [it for it in (self.labelled, self.agreed.standby) if it and it in PHONES]
        self.off ^= {self.chance.choice([*PHONES, *matter, *self.off, *self.off])}

    # What the owner does.

    def replace_phone(self):
        """Only in a lab that is up: afterwards nothing could know what the phone had."""
        if self.stored.homes:
            phone = self.chance.choice(PHONES)
            self.copies = [it for it in self.copies if it.phone != phone or not it.is_on_phone]
            self.records.pop(phone, None)
            self.off, self.replaced = self.off - {phone}, self.replaced | {phone}
            self.labelled = "" if self.labelled == phone else self.labelled

    def dissolve(self, phone, verdict):
        self.records.pop(phone, None)
        while copy := self.find(phone, Kind.LIVE, Kind.SNAPSHOT):
            if verdict and verdict.contains(copy):
                self.copies.remove(copy)
            else:
                self.set_aside(copy)

    def claim(self, copy):
        copy = self.change(copy, kind=Kind.PLAIN, name="", stack="", generation=self.now)
        self.promised = copy.writes
        self.remember(copy)

    def remember(self, copy):
        self.stored = StoredHomes(
            homes={VOLUME: [copy.phone]}, generations={VOLUME: copy.generation}
        )
        self.labelled = copy.phone

    def up(self):
        """The first `up` of a state needs every phone."""
        if self.off and not self.is_up:
            return
        scan = self.scan()
        verdict = decide(VOLUME, scan, GROUP)
        self.is_up = True
        if verdict.needs_user or verdict.outcome is DataState.WAITS or not self.any_phone():
            return
        for phone in stores.outdated(scan, "s", [verdict]):
            self.dissolve(phone, verdict)
        if verdict.outcome is DataState.SERVES:
            self.remember(self.find(verdict.homes[0], Kind.PLAIN, Kind.LIVE))
        else:
            self.put(verdict.best or Data(volume=VOLUME, phone=""), self.any_phone())
        self.replaced = set()
        home = self.find(self.labelled, Kind.PLAIN, Kind.LIVE)
        if not self.is_protected:
            self.switch_off(verdict if home.stack else None)
        elif not home.stack:
            self.change(home, kind=Kind.LIVE, stack="s")
            self.propose(home.phone, epoch=max(self.now, scan.record("s").epoch + 1))
        else:
            self.agreed = self.records[home.phone] = scan.record("s")

    def put(self, copy, phone):
        if older := self.find(phone, Kind.PLAIN):
            self.set_aside(older)
        self.copies.append(brought := replace(copy, phone=phone, kind=Kind.PLAIN))
        self.claim(brought)

    def switch_off(self, verdict):
        if verdict is None:
            return
        home = self.find(verdict.homes[0], Kind.LIVE)
        self.propose(home.phone, OFF, epoch=self.scan().record("s").epoch + 1)
        self.change(home, kind=Kind.PLAIN, stack="", generation=home.generation + 1)
        for phone in {*PHONES} - self.off:
            self.dissolve(phone, verdict)

    def down(self):
        if not self.is_up:
            return
        self.stored = StoredHomes()
        scan = self.scan()
        verdict = decide(VOLUME, scan)
        if verdict.outcome is DataState.SERVES:
            self.switch_off(verdict if verdict.best.kind is Kind.LIVE else None)
        elif verdict.outcome is not DataState.DIVERGED:
            for phone in {*PHONES} - self.off:
                if phone != scan.record("s").home or not self.find(phone, Kind.LIVE):
                    self.dissolve(phone, None)
        self.is_up, self.agreed, self.labelled, self.replaced = False, Record(), "", set()
        # If the owner destroys a phone and then the state, nothing can know what is missing.
        if not any(it.is_writable and it.writes >= self.promised for it in self.copies):
            self.promised, self.had_data = frozenset(), any(it.writes for it in self.copies)

    def choose(self):
        """Follows the advice to use a copy that a phone has."""
        verdict = decide(VOLUME, self.scan(), GROUP)
        if not self.is_up or not verdict.needs_user or not self.any_phone():
            return
        if self.agreed.is_on:
            self.propose(self.any_phone(), OFF)
        best = verdict.best or Data(volume=VOLUME, phone="")
        for phone in {*PHONES} - self.off:
            self.dissolve(phone, None)
        self.put(replace(best, name="", stack=""), self.any_phone())

    def move(self):
        copy, phone = self.serving(), self.any_phone(self.labelled)
        if copy and phone and not copy.stack:
            self.set_aside(copy)
            self.put(copy, phone)

    def write_by_hand(self):
        """A container of the owner's uses a volume that no service uses."""
        phone = self.any_phone(self.labelled)
        if (copy := self.find(phone, Kind.PLAIN)) and not copy.writes >= self.promised:
            self.change(copy, writes=copy.writes | {self.now}, written=self.now)

    def toggle_failover(self):
        self.is_protected = not self.is_protected

    def step(self):
        weights = {
            **dict.fromkeys((self.write, self.replicate, self.switch, self.up), 5),
            **dict.fromkeys((self.take_over, self.down), 3),
            **dict.fromkeys((self.step_down, self.schedule, self.replace_phone, self.choose), 1),
            **dict.fromkeys((self.move, self.write_by_hand, self.toggle_failover), 1),
        }
        (action,) = self.chance.choices([*weights], [*weights.values()])
        self.now += 600
        action()
        self.log.append(f"{action.__name__} (off: {''.join(sorted(self.off))})")


@pytest.fixture(scope="module")
def moments():
    """After each step of each life in which `up` could run: the truth, the scan and the verdict."""
    found = []
    for seed in range(LIVES):
        life = Life(seed)
        for _ in range(STEPS):
            life.step()
            if life.is_up or not life.off:
                scan = life.scan()
                story = f"seed {seed}: {', '.join(life.log)}"
                found.append(
                    (life.promised, life.had_data, scan, decide(VOLUME, scan, GROUP), story)
                )
    return found


def test_the_lives_reach_every_outcome(moments):
    assert {verdict.outcome for *_, verdict, _ in moments} == {*DataState}


def test_the_copy_that_serves_has_every_promised_write(moments):
    for promised, _, _, verdict, story in moments:
        if verdict.outcome is DataState.SERVES:
            assert verdict.best.writes >= promised, story


def test_a_restore_without_a_question_takes_the_newest_copy_that_is_left(moments):
    for promised, _, scan, verdict, story in moments:
        if verdict.outcome is DataState.RESTORE:
            kept = (copy.writes & promised for copy in scan.copies(VOLUME))
            assert all(each <= verdict.best.writes for each in kept), story


def test_a_volume_that_had_data_never_starts_empty_by_itself(moments):
    for _, had_data, _, verdict, story in moments:
        assert not (had_data and verdict.outcome is DataState.NEW), story


def test_a_copy_may_be_deleted_only_if_the_one_that_serves_has_all_its_writes(moments):
    deleted = [
        (copy, verdict.best, story)
        for *_, verdict, story in moments
        for copy in verdict.copies
        if verdict.contains(copy)
    ]
    assert deleted
    for copy, best, story in deleted:
        assert copy.writes <= best.writes, story


def test_no_second_phone_becomes_the_home_while_one_writes(moments):
    for *_, verdict, story in moments:
        writers = {copy.phone for copy in verdict.copies if copy.users}
        assert len({*verdict.homes} | writers) <= 1 or verdict.needs_user, story


def test_a_doubt_shows_every_copy_and_a_way_on(moments):
    for _, _, scan, verdict, story in moments:
        assert {*verdict.copies} == {*scan.copies(VOLUME)}, story
        if verdict.needs_user:
            shown, _, ways = "\n".join(choosing.explain(GROUP, scan)).partition("Next steps:")
            assert all(advice.describe(copy) in shown for copy in verdict.copies), story
            assert "`make " in ways, story
