"""Four phones that run the rules of failover_rules.sh in BusyBox, under faults, without real time.

The steps around the rules are those of programs/failover.sh. A phone may freeze or die between any
two of them. A manager's answer may be old, and a proposal may win long after its request failed.
"""

import random
import subprocess
from collections import namedtuple
from functools import cache

PHONES = ("a", "b", "c", "d")
MANAGERS = PHONES[:3]
TICK, STEP, PERIOD = 10, 2, 60
NEVER = -(10**6)
# No rule has a longer time.
LONGEST = 340

Record = namedtuple("Record", "epoch home standby spare")


class Rules:
    """Calls the functions of ``text`` in one shell."""

    def __init__(self, shell, text):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self.process = subprocess.Popen(shell, text=True, bufsize=1, **pipes)
        self.process.stdin.write(f"set -u; TICK={TICK}\n{text}\n")
        self._ask = cache(self._ask)

    def holds(self, rule, **facts):
        return self._ask(rule, *facts.items()) == ["0"]

    def proposal(self, **facts):
        return self._ask("proposal", *facts.items())[:-1]

    def _ask(self, rule, *facts):
        words = {True: "yes", False: "no"}
        given = " ".join(f"{key}='{words[it] if type(it) is bool else it}'" for key, it in facts)
        # In a subshell, so that a rule cannot read a fact of an earlier call.
        self.process.stdin.write(f"({given}; {rule}); echo $?\n")
        answer = self.process.stdout.readline().split()
        return answer if answer[-1].isdigit() else answer + self.process.stdout.readline().split()


class Phone:
    def __init__(self, name, world):
        self.name, self.world, self.rules = name, world, world.rules
        self.record, self.resigned, self.armed = Record(0, "-", "-", "-"), set(), set()
        # The epoch from which this phone has served, and the time of its snapshot.
        self.term = self.snapshot = None
        self.is_frozen = False
        self.boot()

    def boot(self):
        self.is_on, self.is_open, self.heard, self.viewed = True, False, False, False
        self.spoke = self.learned = self.world.now
        self.lease = self.fence = self.sent = NEVER
        self.synced, self.seeded, self.wanted = {}, {}, ""
        self.contact, self.contact_since = -1, None
        self.steps = self.loop()

    @property
    def runs(self):
        return self.is_on and not self.is_frozen

    @property
    def role(self):
        return {self.record.home: "home", self.record.standby: "standby"}.get(self.name, "none")

    @property
    def has_resigned(self):
        return self.record.epoch in self.resigned

    def age(self, then):
        # Timers are whole ticks, so this changes no answer, and saves calls of the shell.
        return min(self.world.now - then, LONGEST) // TICK * TICK

    def may_serve(self, lease):
        facts = {"role": self.role, "resigned": self.has_resigned, "lease_age": self.age(lease)}
        return self.rules.holds("may_serve", **facts)

    @property
    def acknowledges(self):
        """Its containers know nothing of the record. Only the lease's end stops them."""
        facts = {"role": "home", "resigned": False, "lease_age": self.age(self.fence)}
        return self.runs and self.is_open and self.rules.holds("may_serve", **facts)

    def learn(self, record):
        if record.epoch > self.record.epoch:
            self.spoke = self.learned = self.world.now
            if record.home != self.record.home:
                self.lease, self.wanted, self.synced = NEVER, "", {}
            self.record = record

    def grant(self, record):
        self.learn(record)
        if record != self.record:
            return False
        self.spoke, self.heard = self.world.now, True
        if self.rules.holds("may_grant", role=self.role, resigned=self.has_resigned):
            self.armed.add(record.epoch)
            return True
        return False

    def renew(self):
        asked, record = self.world.now, self.record
        if self.role != "home":
            return False
        if self.rules.holds("may_renew_alone", standby=record.standby, viewed=self.viewed):
            yield
            self.lease = asked
            return True
        other = self.world.reach(self.name, record.standby)
        granted = other and other.grant(record)
        yield
        if granted and self.world.reach(self.name, record.standby):
            self.lease = self.spoke = asked
            return True
        return False

    def view(self):
        record = self.world.read(self.name)
        yield
        if record is None:
            self.contact, self.contact_since = -1, None
            return
        self.learn(record)
        self.viewed = True
        self.contact_since = self.contact_since or self.world.now
        self.contact = min(self.age(self.contact_since), 6 * TICK)

    def propose(self):
        yield from self.view()
        record = self.record
        synced = self.seeded.get(record.epoch, "")
        proposed = self.rules.proposal(
            PHONE=self.name,
            **{key: getattr(record, key) for key in ("home", "standby", "spare")},
            role=self.role,
            silence=self.age(self.spoke),
            contact=self.contact,
            lag=self.age(max(self.learned, self.synced.get(record.standby, NEVER)))
            if self.role == "home"
            else 0,
            resigned=self.has_resigned,
            armed=record.epoch in self.armed and self.snapshot is not None,
            heard=self.heard,
            active=True,
            synced=synced if self.age(self.synced.get(synced, NEVER)) < PERIOD else "",
            wanted="",
        )
        if proposed:
            if self.role != "home":
                self.resigned.add(record.epoch)
            yield
            self.world.write(self.name, Record(record.epoch + 1, *proposed))
            yield from self.view()

    def replicate(self, target):
        if other := self.world.reach(self.name, target):
            other.learn(self.record)
            if other.record.home == self.name and other.term is None and not other.has_resigned:
                other.snapshot = self.synced[target] = self.world.now
                return True
        return False

    def tick_as_home(self):
        self.is_open = self.is_open and self.may_serve(self.lease)
        yield from self.renew()
        yield from self.propose()
        yield from self.renew()
        self.fence = self.lease
        if not self.may_serve(self.lease):
            return
        record = self.record
        if not self.is_open:
            assert self.term or self.snapshot is not None, "a phone without data became the home"
            self.is_open, self.term = True, self.term or record.epoch
        elif self.wanted and self.wanted == record.standby:
            self.is_open, self.wanted = False, ""
            if self.replicate(record.standby):
                self.armed.add(record.epoch + 1)
                self.resigned.add(record.epoch)
        elif self.age(self.sent) >= PERIOD:
            self.sent = self.world.now
            self.replicate(record.standby)
            for other in (record.spare, *(PHONES if record.standby == "-" else ())):
                if other not in (self.name, record.standby) and self.replicate(other):
                    self.seeded[record.epoch] = other
                    break

    def loop(self):
        while True:
            due = self.world.now + TICK
            if self.role == "standby" and self.world.now - self.spoke >= 2 * TICK:
                yield from self.propose()
            elif self.role != "home":
                self.contact, self.contact_since = -1, None
            if self.role == "home":
                yield from self.tick_as_home()
            elif self.term:
                self.is_open, self.term = False, None
                self.snapshot = self.snapshot or self.world.now
            yield
            while self.world.now < due:
                yield


class World:
    """``cut`` has the pairs of phones between which no packet goes in that direction."""

    def __init__(self, rules, seed, *, is_kind=False):
        self.rules, self.chance, self.is_kind = rules, random.Random(seed), is_kind
        self.now, self.cut, self.late = 1000, set(), []
        self.phones = {name: Phone(name, self) for name in PHONES}
        self.records = [Record(1, self.chance.choice(PHONES), "-", "-")]
        self.home.learn(self.records[0])
        self.home.term = 1
        self.newest_term, self.served, self.elected = 1, self.now, self.now

    @property
    def record(self):
        return self.records[-1]

    @property
    def home(self):
        return self.phones[self.record.home]

    def reach(self, caller, name):
        phone = self.phones.get(name)
        is_cut = {(caller, name), (name, caller)} & self.cut
        return phone if phone and phone.runs and not is_cut else None

    def has_quorum(self, caller):
        return self.now >= self.elected and any(
            self.reach(caller, one) and self.reach(one, other)
            for one in MANAGERS
            for other in MANAGERS
            if one != other
        )

    def read(self, caller):
        if not self.is_kind and self.chance.random() < 0.1:
            # A manager that still believes that it leads answers from its memory.
            return self.chance.choice(self.records)
        return self.record if self.has_quorum(caller) else None

    def write(self, caller, record):
        if self.has_quorum(caller):
            is_late = not self.is_kind and self.chance.random() < 0.3
            self.late.append((self.now + is_late * self.chance.randrange(200), record))
            self.commit()

    def commit(self):
        for entry in [entry for entry in self.late if entry[0] <= self.now]:
            self.late.remove(entry)
            if entry[1].epoch == self.record.epoch + 1:
                self.records.append(entry[1])

    def elect(self):
        self.elected = self.now + self.chance.randrange(10, 30)

    def run(self, seconds):
        """Fails if an old home acknowledges a write after a new one has started."""
        for _ in range(seconds // STEP):
            self.now += STEP
            self.commit()
            for phone in self.phones.values():
                if phone.runs:
                    next(phone.steps)
                if phone.acknowledges:
                    assert phone.term >= self.newest_term, f"two homes serve: {self.records}"
                    self.newest_term, self.served = phone.term, self.now

    def links(self, name):
        return {
            pair for other in PHONES if other != name for pair in ((name, other), (other, name))
        }

    def strike(self):
        """One more fault, or the end of one; mostly on the home or its standby."""
        chance = self.chance
        name = chance.choice([self.record.home, self.record.standby, *chance.sample(PHONES, 1)])
        phone = self.phones.get(name, self.home)
        match chance.choice(["power", "freeze", "wifi", "link", "link", "leader", "move", "heal"]):
            case "power" if phone.is_on:
                phone.is_on = phone.is_frozen = False
            case "power":
                phone.boot()
            case "freeze":
                phone.is_frozen = phone.is_on and not phone.is_frozen
            case "wifi":
                self.cut |= self.links(phone.name)
            case "link":
                self.cut.add(chance.choice(sorted(self.links(phone.name))))
            case "leader":
                self.elect()
            case "move":
                self.home.wanted = self.record.standby
            case _:
                self.heal()

    def heal(self):
        self.cut = set()
        for phone in self.phones.values():
            phone.is_frozen = False
            if not phone.is_on:
                phone.boot()
