"""One life of a lab: `up`, then faults and commands drawn from a seed, and then a happy end."""

import random
from functools import partial
from typing import NamedTuple

from . import faults
from .careless_owner import CarelessOwner
from .lab import Lab
from .rules import PROTECTED_AGAIN, SERVES_AGAIN, RuleError
from .updates import UPDATE_ENDS

EVENTS = 20
FOR_GOOD = 10**6
FAULTS = {fault.__name__: fault for fault in faults.WEIGHTS}
# By the name of a method of Owner. Those of WITH_PHONE get a phone's name.
COMMANDS = {
    "up": 1.5,
    "refresh_up": 0.7,
    "down": 1,
    "toggle_failover": 0.7,
    "failover": 1.5,
    "move": 1,
    "replace": 0.8,
    "backup": 0.3,
    "restore": 0.2,
    "follow_advice": 0.7,
}
# A small lab, and every third large one, gets these in the place of some events, so that they meet.
DATA_COMMANDS = {
    "update": 5,
    "undo_update": 2,
    "write_newer_tag": 1,
    "revert_files": 2,
    **dict.fromkeys(("lose_lock_file", "lose_state", "restore_volume", "put_back"), 1),
    **dict.fromkeys(
        ("rename_service", "rename_volume", "delete_volume", "delete_and_restore"), 0.7
    ),
}
WITH_PHONE = ("move", "replace")
KILL = "kill_command"
WEIGHTS = {**{name: faults.WEIGHTS[it] for name, it in FAULTS.items()}, **COMMANDS, KILL: 1.5}
# The longest time that the phones need by themselves: a backoff, and then a takeover after a boot.
CALM_SECONDS = 1500
# An owner who follows the advice needs at most so many commands.
PATIENCE = 4
# Before the owner follows an advice. The phones tick meanwhile.
READING_SECONDS = 10


class Event(NamedTuple):
    """A fault or a command, after a ``pause``. ``phone`` is a name or a role. A fault lasts
    ``seconds``, and strikes only after ``fuse`` more changes. ``seed`` is for all chance from then
    on, so that the event does much the same when earlier ones are left out."""

    what: str
    phone: str
    pause: int
    seconds: int
    fuse: int
    seed: int


class Plan(NamedTuple):
    seed: int
    phones: str
    events: tuple


def plan(seed, count=EVENTS):
    chance = random.Random(seed)
    phones = chance.choice(["a", "ab", "abc", "abc", "abc", "abcd"])
    # Each life has its own favourites, so that rare events meet (swarm testing).
    weights = [weight * chance.choice([0.1, 1, 1, 3]) for weight in WEIGHTS.values()]
    events = []
    for what in chance.choices([*WEIGHTS], weights, k=count):
        lasts = [3, 12, 25, 60, 100, 150, 300]
        if FAULTS.get(what) in faults.LASTING:
            lasts += [FOR_GOOD]
        event = Event(
            what=what,
            phone=chance.choice(["home", "home", "standby", "standby", *phones]),
            pause=chance.choice([0, 0, 2, 6, 15, 35, 70, 130]),
            seconds=chance.choice(lasts),
            fuse=chance.choice([0, 0, chance.randrange(1, 6), chance.randrange(1, 30)]),
            seed=chance.getrandbits(32),
        )
        events.append(event)
    if len(phones) < 3 or seed % 3 == 1:
        for place in chance.sample(range(count), count // 3):
            (what,) = chance.choices([*DATA_COMMANDS], DATA_COMMANDS.values())
            events[place] = events[place]._replace(what=what)
    return Plan(seed, phones, tuple(events))


class Life:
    """``story`` tells what has happened, for the message of a failure."""

    def __init__(self, plan, wiring):
        self.plan = plan
        self.lab = Lab(plan.phones, plan.seed)
        self.owner = CarelessOwner(self.lab)
        self.story = []
        self._ends = {}
        wiring.computer = self.owner.computer

    def run(self):
        """Raises RuleError."""
        try:
            if error := self._command("up"):
                raise RuleError(SERVES_AGAIN, f"the first `up` fails without any fault: {error}")
            for event in self.plan.events:
                self._play(event)
            self.lab.strike()
            self.owner.computer.is_killed = False
            self._calm_down()
            self._repair()
        finally:
            self.lab.close()

    def _tell(self, text):
        self.story.append((self.lab.loop.now, self.lab.swarm.record, text))

    def _phone(self, role):
        name = getattr(self.lab.swarm.record, role, role)
        return self.lab.phones.get(name) or self.lab.swarm.serving() or self.lab.phones["a"]

    def _play(self, event):
        lab = self.lab
        lab.chance.seed(event.seed)
        lab.loop.run(event.pause)
        if event.what in (*COMMANDS, *DATA_COMMANDS):
            phone = [self._phone(event.phone).name] if event.what in WITH_PHONE else []
            self._command(event.what, *phone)
        elif event.what == KILL:
            lab.arm(self._kill, event.fuse)
        elif event.fuse:
            lab.arm(partial(self._strike, event), event.fuse)
        else:
            self._strike(event)

    def _command(self, name, *arguments):
        self._tell(" ".join(["make", name, *arguments[: name in WITH_PHONE]]))
        error = "…"
        try:
            error = self.owner.run(getattr(self.owner, name), *arguments)
        finally:
            self._tell("\n".join(["it printed:", *self.owner.computer.said, error]).strip("\n"))
        return error

    def _kill(self):
        """The command that runs, or else the next one."""
        self._tell("kill -9 of the command")
        self.owner.computer.is_killed = True

    def _strike(self, event):
        lab, phone = self.lab, self._phone(event.phone)
        lasting = "for good" if event.seconds == FOR_GOOD else f"for {event.seconds} s"
        self._tell(f"{event.what} of {phone.name} {lasting}")
        if end := FAULTS[event.what](lab, phone):
            self._ends[end] = event, phone
            if event.seconds != FOR_GOOD:
                lab.loop.later(event.seconds, self._end, end)
        lab.swarm.on_fault()

    def _end(self, end):
        if end not in self._ends:
            return
        event, phone = self._ends.pop(end)
        is_replaced = self.lab.phones[phone.name] is not phone
        if not (is_replaced and FAULTS[event.what] is faults.power_cut):
            self._tell(f"end of {event.what} of {phone.name}")
            end()
            self.lab.swarm.on_fault()

    def _calm_down(self):
        """The passing faults end. What the manual promises, the phones now do without help."""
        self._tell("the passing faults end")
        for end, (event, _) in list(self._ends.items()):
            if event.seconds != FOR_GOOD:
                self._end(end)
        deadline = self.lab.loop.now + CALM_SECONDS
        self.lab.loop.run(45 + max(0, self.lab.unsteady_until - self.lab.loop.now))
        while rule := self._unkept_promise():
            if self.lab.loop.now > deadline:
                raise RuleError(rule, f"not within {CALM_SECONDS} s, and without a command")
            self.lab.loop.run(30)

    def _unkept_promise(self):
        swarm, phones = self.lab.swarm, self.lab.phones
        record = swarm.record
        if not (self.owner.is_settled and self.owner.has_failover and record.is_on):
            return ""
        # An `up` that missed a phone has said so.
        is_complete = not any(
            "unsettled" in self.owner.state.outputs(it) for it in ("Failover", "Standby")
        )
        if not is_complete or not swarm.quorum():
            return ""
        home, standby = phones[record.home], phones.get(record.standby)
        fit = [
            phone
            for phone in phones.values()
            if swarm.is_member(phone) and swarm.availability[phone.name] == "active"
        ]
        if swarm.serving():
            others = [phone for phone in fit if phone is not home]
            return PROTECTED_AGAIN if others and standby not in others else ""
        if self.lab.rules.takeovers and not home.store.exists:
            # The owner has replaced the standby while Raft held its winning proposal back.
            return ""
        if home.is_on and home.docker_runs:
            is_paused = swarm.is_member(home) and swarm.availability[home.name] == "pause"
            return SERVES_AGAIN if fit and not is_paused else ""
        is_armed = standby in fit and standby.memory.hard.armed == record.epoch
        return SERVES_AGAIN if is_armed else ""

    def _repair(self):
        """The owner switches all phones on, and does what `up` says."""
        self._tell("all faults end")
        for end in list(self._ends):
            self._end(end)
        for phone in self.lab.phones.values():
            phone.boot()
        self.lab.swarm.on_fault()
        if self.owner.is_settled and self.lab.swarm.serving() and self.plan.seed % 4:
            return
        error = ""
        for _ in range(PATIENCE):
            error = self._command("refresh_up")
            if not error and self.owner.updates.pending:
                raise RuleError(UPDATE_ENDS, "`up` has succeeded, and left the journal")
            if not error and self.owner.computer.wait_until(self.lab.swarm.serving, 200):
                return
            if error:
                self.lab.loop.run(READING_SECONDS)
                self._command("follow_advice", error)
        raise RuleError(SERVES_AGAIN, f"not after the owner has followed the advice: {error}")

    def told(self):
        """The story as text, with the swarm's record wherever it has changed."""
        lines, last = [], None
        for time, record, text in self.story:
            if record != last:
                lines.append(f"{'':9}(record: {record.text})")
            last = record
            lines.append(f"{time:6.0f} s {text}".replace("\n", "\n" + 13 * " "))
        return "\n".join(lines)
