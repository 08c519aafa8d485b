"""Fills a volume that no phone has from its newest copy, before its services start."""

from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cached_property

from components.phones.copy_places import READ_SCRIPT, age, copied_volumes
from components.project.hints import hint
from components.remote.ssh import Host, PhoneError

from . import on_phones
from .choosing import Choice
from .locating import HomeError, VolumeScan, choose_hint

COPIES = READ_SCRIPT


@dataclass(frozen=True, kw_only=True)
class _Copy:
    """``maker`` is the phone that had the volume."""

    age: str
    maker: str


@dataclass(frozen=True, kw_only=True)
class Recovery:
    """``has_copies``: the lab makes copies. ``away``: they are outside of the lab."""

    scan: VolumeScan
    hosts: Mapping[str, Host]
    has_copies: bool
    away: bool

    def fill(self, volume: str, choice: Choice) -> Iterator[str]:
        """Restores the volume if it is lost, and yields what the user must know.

        Raises:
            HomeError: the data may still exist, so the volume must not start empty.
            PhoneError: a copy cannot be restored.
        """
        scan = self.scan
        before = scan.record.homes.get(volume, ())
        copy = self._newest(volume, is_lost=bool(before or self._gone))
        if copy and any(map(self._is_gone, before or [copy.maker])):
            yield from self._restore(volume, copy, choice)
        elif silent := " or ".join(scan.unreachable_holders(volume)):
            raise HomeError(
                f"{volume} {'is' if before else 'may be'} on {silent}, which is not in the lab's "
                f"file, and there is no copy: {choice.group.users} would lose the data. Put "
                f"{silent} back into the file, and switch it on. If it is lost for good, "
                f"`{choose_hint(volume, *choice.home[:1])}` starts with an empty volume"
            )
        elif others := scan.others(volume, ()):
            raise HomeError(
                f"{volume} is gone from {', '.join(before)}, but {others[0]} has an older one. "
                f"`{choose_hint(volume, others[0])}` uses it; with a different phone, the volume "
                "starts empty"
            )
        elif copy:
            yield (
                f"{copy.maker} does not have {volume} any more, so the volume starts empty. There "
                f"is a copy, {copy.age} old: `{hint('restore', volumes=volume)}` restores it"
            )
        elif before:
            yield (
                f"warning: {volume} is gone from {', '.join(before)}, and there is no copy, so the "
                f"volume starts empty. If you have a backup, run "
                f"`{hint('restore', file='<file>', volumes=volume)}`"
            )

    def stale_data_warnings(self, volume: str, choice: Choice) -> Iterator[str]:
        """Warns if Swarm may have moved a service off a lost phone before its volume had a home."""
        if volume in self.scan.record.homes:
            return
        for lost in sorted({*self._gone} - {*choice.home}):
            try:
                copy = self._newest(volume, lost)
            except HomeError:
                continue
            if copy:
                yield (
                    f"{volume} was on {lost}, and is on {', '.join(choice.home)} now. If it "
                    f"started empty there, `{hint('restore', volumes=volume, phone=lost)}` "
                    f"replaces it by the last copy of {lost}, {copy.age} old"
                )

    def _restore(self, volume: str, copy: _Copy, choice: Choice) -> Iterator[str]:
        group = choice.group
        if not choice.home:
            raise HomeError(
                f"{volume} was on {copy.maker}, and no phone that answers may run {group.users}. "
                f"Give the labels of {copy.maker} to a different phone, which then gets the copy"
            )
        for phone in choice.home:
            host = self.hosts[phone]
            if phone in self.scan.holders(volume) and (
                old := on_phones.retire(host, volume, group.stack)
            ):
                yield f"{phone} keeps its older {volume} as {old}"
            seconds = on_phones.FILES_SECONDS
            on_phones.run(host, COPIES, "bring", volume, group.stack, seconds=seconds)
            on_phones.run(host, on_phones.FILES, "clean", volume, seconds=seconds)
            yield (
                f"{volume} was on {copy.maker} only. {phone} now has its newest copy, "
                f"{copy.age} old"
            )
        if silent := [phone for phone in self.scan.silent if phone in self.scan.nodes]:
            yield (
                f"warning: {self.scan.why_silent(*silent)}. It may have a newer copy. When "
                f"it is back, `{hint('restore', volumes=volume, phone=copy.maker)}` looks for it"
            )

    def _newest(self, volume: str, maker: str = "", *, is_lost: bool = False) -> _Copy | None:
        """The newest copy; with ``maker``, the newest that this phone made."""
        if not self.has_copies or not self._kept:
            return None
        keepers = [phone for phone, volumes in self._kept.items() if volume in volumes]
        is_unsure = is_lost and len(self._kept) < len(self.scan.nodes)
        if not (keepers or self.away or is_unsure):
            return None
        asked = self.hosts[next(iter(keepers or self._kept))]
        try:
            found = on_phones.run(
                asked, COPIES, "newest", volume, maker, seconds=on_phones.FILES_SECONDS
            ).split()
        except PhoneError as error:
            raise HomeError(
                f"{error}\nNo phone has {volume}, and it must not start empty if a copy exists. "
                "Repair the place of the copies: an SFTP server must accept the phones' keys. "
                f"Or start empty with `{choose_hint(volume)}`"
            ) from None
        return _Copy(age=age(found[0], datetime.now(UTC)), maker=found[1]) if found else None

    @cached_property
    def _kept(self) -> dict[str, set[str]]:
        """The volumes of which each phone that answers keeps copies."""

        def ask(phone: str) -> set[str]:
            return copied_volumes(on_phones.run(self.hosts[phone], COPIES, "report"))

        phones = [phone for phone in self.scan.nodes if phone in self.scan.inventories]
        with ThreadPoolExecutor(on_phones.PARALLEL) as pool:
            return dict(zip(phones, pool.map(ask, phones), strict=True))

    @property
    def _gone(self) -> list[str]:
        return [*filter(self._is_gone, self.hosts)]

    def _is_gone(self, phone: str) -> bool:
        return phone not in self.scan.nodes or phone in self.scan.replaced
