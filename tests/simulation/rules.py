"""The five rules for a volume's data, checked at each step that could break one.

The rules know the truth: which writes each copy has.
"""

from contextlib import contextmanager
from dataclasses import replace

NEWEST_WINS = "rule 1, the newest copy wins"
NEVER_EMPTY = "rule 2, a volume never starts empty"
NO_COPY_DELETED = "rule 3, no copy is deleted without a descendant"
ONE_WRITER = "rule 4, a volume has one writer"
NO_COPY_HIDDEN = "rule 5, no copy is hidden"
SERVES_AGAIN = "the application serves again"
PROTECTED_AGAIN = "a phone that could take over is the standby"


class RuleError(BaseException):
    """No command may catch it."""

    def __init__(self, rule, detail):
        super().__init__(f"{rule}: {detail}")
        self.rule = rule


class Rules:
    """``served`` has the writes that the application has shown its clients, and ``replicated``
    those that a standby has got. Only a takeover may lose some, and only unreplicated ones; or the
    owner, who ``has_agreed``."""

    def __init__(self, lab):
        self._lab = lab
        self.served = self.replicated = 0
        self.has_agreed = self._was_taken_over = False
        self._next_write = 1
        self._newest_container = 0
        self.takeovers = self.hand_overs = 0
        # Whether the owner has ever chosen a copy, and the rules of versions.py.
        self.has_chosen, self.versions = False, None
        self._is_replacing = False
        self._deleted = 0
        # Each phone that has set writes aside for older ones, with those writes.
        self._set_aside = []

    def on_record(self, old, new, proposer):
        if old.is_on and new.is_on and new.home != old.home:
            if proposer == new.home:
                self._was_taken_over = True
                self.takeovers += 1
            elif proposer == old.home:
                # The owner may have replaced the old home while its proposal was under way.
                if live := self._lab.phones[old.home].store.live:
                    self.replicated |= live.files.writes
                self.hand_overs += 1
        if new.has_standby:
            if old.has_standby and old.home == new.home:
                # A documented limit: the former standby may have got a snapshot since this one.
                self.replicated = 0
            self.on_snapshot(self._lab.phones[new.standby])

    def on_late_record(self, record):
        """A documented limit: the new standby's snapshot is as old as the proposal."""
        if record.has_standby and record.home == self._lab.swarm.records[-2].home:
            self.replicated = 0
            self.on_snapshot(self._lab.phones[record.standby])

    def on_snapshot(self, phone):
        latest = phone.store.latest
        if phone.name == self._lab.swarm.record.standby and latest and latest.files:
            self.replicated |= latest.files.writes

    def on_start(self, phone):
        if self.versions:
            self.versions.on_start(phone)
        writes = phone.container.files.writes
        if missing := self.served & ~writes:
            may_lose = self._was_taken_over and not missing & self.replicated
            if not may_lose and not self.has_agreed:
                detail = f"{phone.name} serves without {missing.bit_count()} acknowledged writes"
                raise RuleError(NEWEST_WINS if writes else NEVER_EMPTY, detail)
            self.has_agreed = self.has_agreed and may_lose
            self._was_taken_over = False
        self.served = writes
        self.replicated &= writes
        self._newest_container = phone.container.number

    def on_answer(self, phone, *, writes):
        container = phone.container
        is_newest = container.number == self._newest_container
        # A documented limit: the fence reaches a new container only with the program's next tick.
        if not is_newest and not (container.missed_fence and container.fence_end is None):
            raise RuleError(ONE_WRITER, f"{phone.name} answers after a newer task has started")
        if writes:
            container.files.writes |= self._next_write
            container.files.written = int(self._lab.time())
            if container.subvolume:
                container.subvolume.changes += 1
            if is_newest:
                self.served |= self._next_write
            if self.versions:
                self.versions.on_write(container, self._next_write)
            self._next_write <<= 1

    @contextmanager
    def replacing(self):
        """The owner has asked for older contents."""
        self._is_replacing = True
        try:
            yield
        finally:
            self._is_replacing = False

    def on_commit(self, phone, old, new):
        """From now on, the application must serve the contents that the owner has asked for."""
        if self._is_replacing:
            self.served = new.writes
            self.replicated &= new.writes
            self._set_aside.append((phone, old.writes & ~new.writes if old else 0))

    def on_deletion(self):
        """The owner has confirmed `delete-volume`."""
        self._deleted = self._next_write - 1
        self.served = self.replicated = 0

    def on_failed_version_dropped(self, writes):
        """A documented limit: a failed version's writes are kept until the next version fails."""
        self._deleted |= writes

    def _given_up(self):
        """A documented limit: only one phone keeps the writes that a replacement has set aside. If
        the owner has destroyed that phone, a standby may still replace its snapshot."""
        writes = self._deleted & ~self.served
        for phone, own in self._set_aside:
            if self._lab.phones[phone.name] is not phone:
                writes |= own
        return writes

    def on_removed(self, phone, files):
        """The files are deleted, or `volumes` lists them no more."""
        if given_up := self._given_up():
            files = replace(files, writes=files.writes & ~given_up)
        if not files.writes:
            return
        phones = (phone, *self._lab.phones.values())
        if any(_descends(copy, files) for each in phones for copy in listed_copies(each)):
            return
        stored = (it.files for each in phones for it in each.store.subvolumes.values())
        rule = NO_COPY_HIDDEN if any(_descends(it, files) for it in stored) else NO_COPY_DELETED
        raise RuleError(rule, f"{phone.name} had the only copy of some writes")

    def forgive_lost_writes(self):
        """The owner has destroyed the phone with the newest data, and then the state. Nothing can
        know what is missing."""
        copies = (it for phone in self._lab.phones.values() for it in _writable_copies(phone))
        if not any(copy and not self.served & ~copy.writes for copy in copies):
            self.has_agreed = self.has_chosen = True


def _descends(copy, files):
    return copy is not None and not files.writes & ~copy.writes


def _writable_copies(phone):
    volumes, live = phone.volumes, phone.store.live
    return live and live.files, volumes.plain, volumes.waiting, volumes.new


def listed_copies(phone):
    """Those that ``inventory.sh`` prints; some are None."""
    latest = phone.store.latest
    return *_writable_copies(phone), latest and latest.files, *phone.volumes.aside.values()
