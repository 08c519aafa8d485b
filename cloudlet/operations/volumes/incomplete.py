"""Lists and deletes the files that an interrupted volume copy has left on a phone."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from cloudlet.operations.prompts import confirm
from components.base.sizes import format_size
from components.remote.ssh import Host
from components.storage.volumes import advice, on_phones, replacing
from components.storage.volumes.scan_model import MOVED

KIND = "incomplete copy"
SUFFIX = ".incomplete"


@dataclass(frozen=True, kw_only=True)
class IncompleteCopy:
    """The files that an interrupted copy has left on a phone. ``volume`` names its destination."""

    volume: str
    phone: str
    size: int
    written: int
    kind = KIND

    @property
    def name(self) -> str:
        """The name for `delete-volume`, which must differ from that of the real volume."""
        return self.volume if MOVED in self.volume else self.volume + SUFFIX

    def note(self) -> str:
        return (
            f"{self.name} on {self.phone} is from a command that was interrupted or still runs; "
            f"`{advice.delete_hint(self.name, self.phone)}` deletes it"
        )


def find(hosts: Mapping[str, Host]) -> list[IncompleteCopy]:
    """Returns the leftovers of interrupted volume copies on the reachable phones."""
    rows = on_phones.list_all(hosts, replacing.SCRIPT, "incomplete", on_phones.FILES_SECONDS)
    return [
        IncompleteCopy(volume=name, phone=phone, size=int(kilobytes) * 1024, written=int(time))
        for phone, name, kilobytes, time in rows
    ]


def named(hosts: Mapping[str, Host], name: str, phone: str) -> list[IncompleteCopy]:
    """Returns the incomplete volume copies with this name, on ``phone`` or else on all phones."""
    if MOVED not in name and not name.endswith(SUFFIX):
        return []
    return [copy for copy in find(hosts) if copy.name == name and phone in ("", copy.phone)]


def delete(
    targets: Sequence[IncompleteCopy],
    hosts: Mapping[str, Host],
    echo: Callable[[str], None],
    *,
    yes: bool,
) -> None:
    """Deletes the leftovers of interrupted volume copies, after confirmation."""
    lines = [
        f"- the {KIND} {copy.name} on {copy.phone}, {format_size(copy.size)}" for copy in targets
    ]
    confirm("\n".join(["This permanently deletes:", *lines, "All other copies stay."]), yes=yes)
    for copy in targets:
        replacing.abandon(hosts[copy.phone], copy.volume, echo)
        echo(f"deleted {copy.name} on {copy.phone}")
