"""A simulated lab owner, who runs commands, confirms their prompts and follows their advice."""

import os
import re
import time
from collections import Counter
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, NamedTuple

from components.base.polling import wait_until

from . import advice, releases
from .advice import ANY, PUT_BACK, SWITCH_ON, UP, WAIT, CommandReply, NextStep, RoundError, Words
from .desk import PORTS, Desk
from .ledger import (
    LIVE,
    SNAPSHOT,
    TRANSFER_SECONDS,
    Allowance,
    DataCopy,
    Ledger,
    promise,
    writes_of,
)
from .phones import Phones
from .rounds import STACKS
from .writers import WritingClients

STATUS: Words = ("status", "--check")
WAIT_SECONDS = 10
HEAL_SECONDS = 180
# After this long, the owner also follows advice that begins with "if this lasts".
PERSISTENT_SECONDS = 60
_APPLYING = ("up", "refresh", "take-over")
_UNFINISHED = re.compile(r"the next `\w+ up|is back")
_DATABASE = Path(__file__).with_name("database.sh").read_text("utf-8")
_WENT_BACK = re.compile(r"^The update has failed\. .* again", re.MULTILINE)
_SWITCH_OFF = re.compile(r"\bswitch(?: [\w-]+){1,4} off\b", re.IGNORECASE)


class KnownBackup(NamedTuple):
    """A backup file, with each database's ``writes`` and the lab file's ``phones`` at that time."""

    file: Path
    writes: dict[str, set[int]]
    phones: dict[str, Any]


class Owner:
    """A simulated user. ``names`` maps simulated phones to their names in the lab config, and
    ``removed`` keeps the entries deleted from it. ``is_up_due`` flags undeployed changes."""

    def __init__(self, desk: Desk, phones: Phones, say: Callable[[str], None]) -> None:
        self.desk, self.phones, self.say = desk, phones, say
        self.tick = int(os.environ.get("CLOUDLET_FAILOVER_TICK", "10"))
        self.ledgers = {stack: Ledger(stack) for stack in STACKS}
        addresses = [phones.lab.phone_named(machine).address for machine in phones.machines]
        self.writers = {
            stack: WritingClients(addresses, PORTS[stack], self.ledgers[stack].writes)
            for stack in STACKS
        }
        self.names = {machine: machine for machine in phones.machines}
        self.removed: dict[str, dict[str, Any]] = {}
        self.backup: KnownBackup | None = None
        self.is_up_due = True
        self.last_result = CommandReply(ok=True, text="")
        self._releases = Counter[str]()
        # By stack: when its last update began, and the servers that had answered until then.
        self._before_update: dict[str, tuple[float, set[str]]] = {}

    def release(self, stack: str, dies_after: int = 0) -> None:
        number = self._releases[stack]
        self._releases[stack] += 1
        self._before_update.pop(stack, None)
        name = self.desk.read("stacks")[stack]["variables"]["IMAGE"].partition(":")[0]
        settings = {"SCHEMA": number, "DIES_AFTER": dies_after or ""}
        base, program = "library/postgres:14-alpine", ["sh", "-c", _DATABASE]
        releases.publish(self.phones.lab, base, f"{name}:1.{number}", settings, program)

    def follow(self, *words: str, advised: bool = False) -> bool:
        """Runs a command, and those that its errors suggest. Returns whether it succeeded."""
        if not (is_done := advice.follow(words, self, advised=advised)):
            self.say(f"  leaves `{words[0]}` undone, because a fault lasts")
        return is_done

    def do(self, words: Words) -> CommandReply:
        if words[0] == SWITCH_ON:
            for machine in words[1:]:
                self.end_fault(machine)
        elif words[0] == PUT_BACK:
            self.put_back()
        elif words[0] == WAIT:
            self.say(f"  waits {WAIT_SECONDS} s")
            time.sleep(WAIT_SECONDS)
        else:
            return self._type(words)
        return CommandReply(ok=True, text="")

    def resolve(self, step: NextStep) -> Words | None:
        held, (first, *rest) = self.phones.held, step.words
        if first == SWITCH_ON:
            meant = self._named(step.line, held) or [*held]
            able = sorted(machine for machine in meant if not held[machine].stays)
            return (SWITCH_ON, *able) if able else None if held else (WAIT,)
        if first == WAIT:
            return None if held else step.words
        if first == PUT_BACK:
            is_dead = any(machine in held and held[machine].stays for machine in self.removed)
            return step.words if self.removed and not is_dead else None
        if first == "adopt":
            machine = self.machine_of(rest[0]) if rest else ""
            return self.adoption(machine) if machine and machine not in held else None
        if first == "restore":
            if not self.backup or not rest or rest[0].startswith("--"):
                return None
            return (
                first,
                str(self.backup.file),
                *(word.replace(ANY, " ".join(STACKS)) for word in rest[1:]),
            )
        if ANY not in rest:
            return step.words
        chosen = self._choose_phone(step.words)
        return tuple(chosen if word == ANY else word for word in step.words) if chosen else None

    def is_excused(self, text: str, *, advised: bool) -> bool:
        held = self.phones.held
        names_it = self._named(text, held) or any(
            step.words[0] == SWITCH_ON for step in advice.next_steps(text)
        )
        return bool(held and (names_it or not advised))

    def machine_of(self, phone: str) -> str:
        return next((machine for machine, name in self.names.items() if name == phone), "")

    def adoption(self, machine: str) -> Words:
        """Returns `cloudlet adopt` arguments that reach a simulated phone by SSH, not by USB."""
        port = self.phones.lab.phone_named(machine).ssh_port
        return "adopt", self.names[machine], "--cable", f"{self.phones.lab.loopback}:{port}"

    def in_reach(self, role: str = "") -> list[str]:
        """Returns the simulator's names of the lab's phones that have no injected fault."""
        phones = self.desk.read("phones")
        machines = [self.machine_of(name) for name in phones if role in ("", phones[name]["role"])]
        return [machine for machine in machines if machine not in self.phones.held]

    def note_fault(self, machine: str) -> None:
        """Records that a failover may lose the latest writes. Call it just before a phone fails."""
        if machine in self.phones.held and self.phones.held[machine].kind != "split":
            return
        for copy in self.phones.volume_copies():
            if (copy.machine, copy.kind) == (machine, LIVE):
                self.ledgers[copy.stack].allowances.append(promise(time.time(), self.tick))

    def begin_fault(self, kind: str, machine: str, *, stays: bool, partner: str = "") -> None:
        self.note_fault(machine)
        self.say(f"fault: {kind} {self.names[machine]} {self.names.get(partner, '')}".rstrip())
        self.phones.begin(kind, machine, stays=stays, partner=partner)

    def end_fault(self, machine: str) -> None:
        if machine in self.phones.held:
            self.say(f"fault ends: {self.phones.held[machine].kind} {self.names[machine]}")
            self.phones.end(machine)

    def put_back(self) -> None:
        for machine in [*self.removed]:
            self.say(f"  puts {self.names[machine]} back into the file")
            with self.desk.editing("phones") as phones:
                phones[self.names[machine]] = self.removed.pop(machine) | {"role": "worker"}
            self.is_up_due = True

    def follow_status(self, tries: Counter[Words], *, has_lasted: bool) -> CommandReply:
        """Runs `cloudlet status`, and then the first feasible command that it suggests."""
        result = self._type(STATUS)
        problems = result.text.partition("\n\n")[0]
        named = [step for step in advice.next_steps(problems) if has_lasted or not step.later]
        possible = [words for words in map(self.resolve, named) if words and words != (WAIT,)]
        if not result.ok and possible:
            try:
                advice.count_try(tries, possible[0])
            except RoundError as error:
                raise RoundError(f"{error}; `status` says:\n{problems}") from None
            if self.follow(*possible[0], advised=True) and "--no-copy" in possible[0]:
                self.follow(*UP, advised=True)
        return CommandReply(result.ok, problems)

    def repair(self) -> None:
        """Ends all faults, and follows cloudlet's advice until the lab is healthy."""
        for machine in [*self.phones.held]:
            self.end_fault(machine)
        self.put_back()
        if self.is_up_due:
            self.follow(*UP)
        tries, since = Counter[Words](), time.monotonic()
        while True:
            began, taken = time.time(), tries.total()
            # The client's writes cost less than `status`.
            wait_until(lambda began=began: self._serves(began), 2 * WAIT_SECONDS, every=0.5)
            waited = time.monotonic() - since
            result = self.follow_status(tries, has_lasted=waited > PERSISTENT_SECONDS)
            if result.ok and self._serves(began):
                return
            if tries.total() > taken:
                since = time.monotonic()
            elif waited > HEAL_SECONDS:
                problem = (
                    f"{result.text}\nBut writes through a phone fail." if result.ok else result.text
                )
                raise RoundError(f"the lab is not healthy after {waited:.0f} s:\n{problem}")
            else:
                time.sleep(self.tick)

    def _serves(self, since: float) -> bool:
        return all(
            writers.answered_since(since, everywhere=True) for writers in self.writers.values()
        )

    def _named(self, text: str, machines: Iterable[str]) -> list[str]:
        return [machine for machine in machines if self.names[machine] in text]

    def _choose_phone(self, words: Words) -> str:
        """Chooses the phone for the command ``words``, preferring one with the newest data."""
        able = self.in_reach("" if words[0] == "move" else "manager")
        copies = [
            copy
            for copy in self.phones.volume_copies()
            if copy.volume == words[1] and copy.machine in able
        ]
        copies.sort(key=lambda copy: max(copy.writes, default=0), reverse=True)
        return self.names.get(next(iter([copy.machine for copy in copies] + able), ""), "")

    def _type(self, words: Words) -> CommandReply:
        shown = " ".join(Path(word).name if "/" in word else word for word in words)
        asked = list[tuple[str, float, list[DataCopy]]]()

        def read(question: str) -> None:
            self.say(f"  says yes to: {' '.join(question.split())[-400:]}")
            asked.append((question, time.time(), self.phones.volume_copies()))
            if _SWITCH_OFF.search(question):
                for machine in self._named(question, self.phones.held):
                    if (held := self.phones.held[machine]).kind != "power":
                        self.begin_fault("power", machine, stays=held.stays)

        served = {
            stack: self.writers[stack].served() or set() for stack in STACKS if words[0] == "backup"
        }
        if words[0] == "update" and words[1] not in self._before_update:
            servers = {write.server for write in self.ledgers[words[1]].writes}
            self._before_update[words[1]] = time.time(), servers
        result = self.desk.run(words, read)
        if words[0] == "update":
            result = self._after_update(words[1], result)
        self.last_result = result
        if (
            served
            and result.ok
            and not any("will be without" in question for question, _, _ in asked)
        ):
            if self.backup:
                self.backup.file.unlink()
            self.backup = KnownBackup(Path(words[-1]), served, self.desk.read("phones"))
        for question, moment, copies in asked:
            self._confirm(words, question, moment, copies)
        if words[0] in _APPLYING:
            self.is_up_due = not result.ok or bool(_UNFINISHED.search(result.text))
        status = "ok" if result.ok else "fails"
        self.say(f"  [{self.desk.last_log}] {shown}: {status}, {result.seconds:.0f} s")
        return result

    def _after_update(self, stack: str, result: CommandReply) -> CommandReply:
        """If `cloudlet update` rolled back and reported lost writes, records that loss as expected.
        Returns ``result`` with a rollback counted as success, so that the update is not retried."""
        ledger, (since, servers) = self.ledgers[stack], self._before_update[stack]
        if "lacks the new version's writes" in result.text:
            keeps = {write.number for write in ledger.writes if write.server in servers}
            ledger.allowances.append(Allowance("set aside by an update", since, time.time(), keeps))
        return result._replace(ok=result.ok or bool(_WENT_BACK.search(result.text)))

    def _confirm(self, words: Words, question: str, asked: float, copies: list[DataCopy]) -> None:
        """Records which writes may be lost because the simulated user confirmed ``question``."""
        now, reason = time.time(), f"confirmed for {words[0]}"
        if words[0] == "restore" and self.backup:
            named = words[-1] if "--volumes" in words else " ".join(STACKS)
            for stack in (name for name in STACKS if name in named):
                keeps = self.backup.writes[stack]
                self.ledgers[stack].allowances.append(Allowance(reason, 0, now, keeps))
                aside = writes_of(copy for copy in copies if copy.is_set_aside)
                self.ledgers[stack].give_up_all_but(aside, now)
        elif words[0] == "delete-volume":
            going = (words[1], self.machine_of(words[2]))
            staying = [copy for copy in copies if (copy.volume, copy.machine) != going]
            deleted = {
                n for copy in copies if (copy.volume, copy.machine) == going for n in copy.writes
            }
            unique = deleted.difference(*(copy.writes for copy in staying if copy.kind != SNAPSHOT))
            self.ledgers[words[1].partition("_")[0]].given_up |= unique
        elif "--no-copy" in words:
            ledger, place = self.ledgers[words[1].partition("_")[0]], self.machine_of(words[2])
            chosen = [
                copy.writes for copy in copies if (copy.volume, copy.machine) == (words[1], place)
            ]
            is_empty = "starts EMPTY" in question
            keeps = frozenset[int]() if is_empty or not chosen else frozenset.intersection(*chosen)
            ledger.allowances.append(Allowance(reason, 0, now, keeps))
            ledger.empty_starts += is_empty
        elif words[0] in ("failover", "move") and (age := advice.stated_age(question)) is not None:
            since = asked - age - TRANSFER_SECONDS
            self.ledgers[words[1].partition("_")[0]].allowances.append(
                Allowance(reason, since, now)
            )
