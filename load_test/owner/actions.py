"""Carries out one round of the fault test: the simulated user's commands, and injected faults."""

import random
import time
from collections import Counter
from collections.abc import Callable, Iterable

from components.base.polling import wait_until

from .advice import UP, RoundError
from .desk import switch_failover
from .ledger import SNAPSHOT, writes_of
from .owner import Owner
from .rounds import FAULTS, HOME, PLAIN, PLAIN_HOME, SAFE, STANDBY, RoundStep

# In failover ticks: a volume's home phone continues without its standby after 3, and a standby
# takes over after 11.
_NOTICED, _TAKEN_OVER = 5, 18
# A Raft leader needs this long to notice that it has lost the quorum.
_LEADERLESS_SECONDS = 10
_WATCH_SECONDS = 12
# Only a successful update prints the command for its rollback.
_UPDATED = "` rolls it back."


class Actions:
    """Runs the commands and faults of a test round. Each action has a method of the same name."""

    def __init__(self, owner: Owner, chance: random.Random) -> None:
        self.owner, self.desk, self.phones = owner, owner.desk, owner.phones
        self._chance = chance
        self._faulty: dict[str, str] = {}
        self._lost: list[str] = []

    def take(self, step: RoundStep) -> None:
        if step.kind in FAULTS:
            self._fault(step)
        elif step.kind == "end":
            if (machine := self._faulty.pop(step.aim, "")) not in self._lost:
                self.owner.end_fault(machine)
        else:
            self.owner.say(f"action: {step}")
            action: Callable[[RoundStep], object] = getattr(self, step.kind.replace("-", "_"))
            action(step)

    def up(self, _step: RoundStep | None = None) -> None:
        self.owner.follow(*UP)

    def refresh_up(self, _step: RoundStep) -> None:
        self.owner.follow("refresh", "up")

    def down(self, _step: RoundStep) -> None:
        self.owner.follow("down")
        self.owner.is_up_due = True

    def take_over(self, _step: RoundStep) -> None:
        self.owner.follow("take-over")

    def status(self, _step: RoundStep) -> None:
        self.owner.do(("volumes",))
        self.owner.follow_status(Counter(), has_lasted=False)

    def failover(self, _step: RoundStep) -> None:
        if stacks := [
            name for name, stack in self.desk.read("stacks").items() if stack.get("failover")
        ]:
            self.owner.follow("failover", stacks[0])
        else:
            # The command must refuse. Its advice is not followed, because it needs an edit of the
            # lab's config file.
            self.owner.do(("failover", SAFE))

    def move(self, step: RoundStep) -> None:
        home = self._home(step.stack)
        if others := [machine for machine in self.owner.in_reach() if machine != home]:
            target = self.owner.names[self._chance.choice(others)]
            self.owner.follow("move", f"{step.stack}_data", target)

    def edit(self, step: RoundStep) -> None:
        with self.desk.editing("stacks") as stacks:
            stacks[step.stack]["variables"]["VERSION"] = f"at-{time.time():.0f}"
        self.up()

    def update(self, step: RoundStep, dies_after: int = 0) -> bool:
        self.owner.release(step.stack, dies_after)
        return self.owner.follow("update", step.stack, "--seconds", str(_WATCH_SECONDS))

    def update_dies(self, step: RoundStep) -> None:
        if self.update(step, _WATCH_SECONDS // 2) and _UPDATED in self.owner.last_result.text:
            raise RoundError(
                f"`update` has kept a version that dies:\n{self.owner.last_result.text}"
            )

    def update_undo(self, step: RoundStep) -> None:
        if self.update(step) and _UPDATED in self.owner.last_result.text:
            self.owner.follow("update", step.stack, "--undo")

    def switch_failover(self, step: RoundStep) -> None:
        with self.desk.editing("stacks") as stacks:
            is_on = switch_failover(stacks[step.stack])
        self.owner.say(f"  switches failover {'on' if is_on else 'off'}")
        self.up()

    def delete_volume(self, _step: RoundStep) -> None:
        if not self._set_aside():
            self.move(RoundStep("move", stack=PLAIN))
        if set_aside := self._set_aside():
            self.owner.follow("delete-volume", *self._chance.choice(set_aside))

    def backup(self, _step: RoundStep | None = None) -> None:
        file = self.desk.folder / f"backup-{self.desk.last_log}.age"
        self.owner.follow("backup", "--file", str(file))

    def restore_volumes(self, step: RoundStep) -> None:
        if not self.owner.backup:
            self.backup()
        if self.owner.backup:
            self.owner.follow("restore", str(self.owner.backup.file), "--volumes", step.stack)

    def restore_lab(self, _step: RoundStep) -> None:
        if not self.owner.backup or self.owner.backup.phones != self.desk.read("phones"):
            self.owner.repair()
            self.backup()
        if not self.owner.backup:
            raise RoundError("`backup` leaves out a volume of a healthy lab")
        self._destroy(self.phones.machines)
        self.owner.follow("restore", str(self.owner.backup.file))
        self.up()

    def recover(self, step: RoundStep) -> None:
        """Powers off all Swarm managers but one, and runs `cloudlet recover` for the survivor."""
        phones, aim = self.desk.read("phones"), self._machine(step.aim)
        managers = [
            self.owner.machine_of(name) for name in phones if phones[name]["role"] == "manager"
        ]
        last, *self._lost = sorted(
            managers, key=lambda machine: (machine in self.phones.held, machine == aim)
        )
        self.owner.end_fault(last)
        for machine in self._lost:
            self._kill(machine)
        time.sleep(_LEADERLESS_SECONDS)
        self.owner.follow("recover", self.owner.names[last])

    def rejoin(self, _step: RoundStep) -> None:
        self._revive()
        self.up()

    def replace(self, step: RoundStep) -> None:
        self._lost = [self._machine(step.aim)]
        self._destroy(self._lost)

    def adopt(self, _step: RoundStep) -> None:
        machine = self._lost[0]
        self._revive()
        self.owner.follow(*self.owner.adoption(machine))
        self.up()

    def rename(self, step: RoundStep) -> None:
        machine = self._machine(step.aim)
        old = self.owner.names[machine]
        new = machine.replace("phone", "shelf") if old == machine else machine
        self.owner.say(f"  renames {old} to {new}")
        with self.desk.editing("phones") as phones:
            for name in [*phones]:
                phones[new if name == old else name] = phones.pop(name)
        self.owner.names[machine] = new
        self.up()

    def remove(self, step: RoundStep, machine: str = "") -> None:
        machine = machine or self._machine(step.aim)
        self.owner.say(f"  takes {self.owner.names[machine]} out of the file")
        with self.desk.editing("phones") as phones:
            self.owner.removed[machine] = phones.pop(self.owner.names[machine])
            # Failover needs three managers.
            for phone in phones.values():
                phone["role"] = "manager"
        self.up()

    def remove_dead(self, step: RoundStep) -> None:
        self._lost = [self._machine(step.aim)]
        self._kill(self._lost[0])
        self.remove(step, self._lost[0])

    def add(self, _step: RoundStep) -> None:
        self._revive()
        self.owner.put_back()
        self.up()

    def _fault(self, step: RoundStep) -> None:
        machine, home = self._machine(step.aim), self._home(SAFE)
        if machine in self.phones.held:
            return
        others = [other for other in self.phones.machines if other != machine]
        pair = [other for other in (home, self._machine(STANDBY), *others) if other != machine]
        partner = pair[0] if step.kind == "split" else ""
        self.owner.begin_fault(step.kind, machine, stays=step.stays, partner=partner)
        self._faulty[step.aim] = machine
        if step.waits:
            time.sleep(_NOTICED * self.owner.tick)
        if step.waits and machine == home and not self.owner.is_up_due:
            # An isolated home phone serves until its lease ends, so wait for a new home, too.
            since, writers = time.time(), self.owner.writers[SAFE]
            stayed = step.kind in ("split", "dockerd")
            wait_until(
                lambda: writers.answered_since(since) and (stayed or self._home(SAFE) != home),
                (_TAKEN_OVER - _NOTICED) * self.owner.tick,
                every=2,
            )

    def _kill(self, machine: str) -> None:
        self.owner.begin_fault("power", machine, stays=True)

    def _revive(self) -> None:
        while self._lost:
            self.owner.end_fault(self._lost.pop())

    def _destroy(self, machines: Iterable[str]) -> None:
        """Replaces the phones by new ones, which loses all data that only they had."""
        going = list(machines)
        self.owner.say(
            f"  blank phones replace {', '.join(self.owner.names[machine] for machine in going)}"
        )
        for machine in going:
            self.owner.note_fault(machine)
        staying = [copy for copy in self.phones.volume_copies() if copy.machine not in going]
        self.phones.replace(going)
        self.owner.is_up_due = True
        now = time.time()
        for stack, ledger in self.owner.ledgers.items():
            # A database on a different phone has accepted more writes since the inspection.
            served = self.owner.writers[stack].served() or set()
            ledger.give_up_all_but(writes_of(staying) | served, now)

    def _set_aside(self) -> list[tuple[str, str]]:
        able = self.owner.in_reach()
        copies = (
            copy
            for copy in self.phones.volume_copies()
            if copy.is_set_aside and copy.machine in able
        )
        return sorted({(copy.volume, self.owner.names[copy.machine]) for copy in copies})

    def _home(self, stack: str) -> str:
        """Returns the phone whose volume has the newest write to the stack's database."""
        copies = [
            copy
            for copy in self.phones.volume_copies()
            if copy.stack == stack and copy.kind != SNAPSHOT
        ]
        newest = max(
            copies,
            key=lambda copy: (not copy.is_set_aside, max(copy.writes, default=0)),
            default=None,
        )
        return newest.machine if newest else self.phones.machines[0]

    def _machine(self, aim: str) -> str:
        roles = {HOME: self._home(SAFE), PLAIN_HOME: self._home(PLAIN)}
        roles[STANDBY] = self.owner.machine_of(self.phones.record(SAFE)[2])
        return roles.get(aim) or next(
            machine for machine in self.phones.machines if machine not in roles.values()
        )
