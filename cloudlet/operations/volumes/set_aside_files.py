"""Lists and deletes the files that `up` has replaced or removed in a volume."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from cloudlet.operations.errors import OperationError
from cloudlet.operations.prompts import confirm
from components.base.sizes import format_size
from components.project.hints import hint
from components.remote.ssh import Host
from components.storage.files.set_aside import INFIX, SCRIPT
from components.storage.volumes import advice, on_phones
from components.storage.volumes.scan_model import MOVED

FOLDER = ".cloudlet-set-aside"
_TIME = "[0-9]{8}-[0-9]{6}"
_FILE = re.compile(rf"{_TIME}(-[0-9a-f]+\.tar\.gz)?")


@dataclass(frozen=True, kw_only=True)
class Archive:
    """The files that one `up` replaced. ``file`` names a folder beside the volume, or a filler's
    tar.gz in it. After a move, that folder is beside the old data, the volume ``moved``."""

    volume: str
    phone: str
    file: str
    size: int
    written: int
    moved: str = ""
    kind = "set-aside files"

    @property
    def name(self) -> str:
        """The name that the user passes to `restore` and `delete-volume`."""
        return self.volume + INFIX + "-".join(self.file.split("-")[:2])

    def note(self) -> str:
        return (
            f"{self.phone} keeps files that `up` has replaced or removed as {self.name}; "
            f"`{advice.delete_hint(self.name, self.phone)}` deletes them, and "
            f"`{hint('restore', volumes=self.name, phone=self.phone)}` puts them back"
        )


def is_name(text: str) -> bool:
    """Returns whether the text names an archive of replaced files: ``NAME.files-<time>``."""
    return bool(re.fullmatch(rf"[\w.-]+{re.escape(INFIX)}{_TIME}", text))


def find(hosts: Mapping[str, Host]) -> list[Archive]:
    """Returns the archives of files that `up` replaced. A filler's archive in old data is omitted,
    because it has moved with the volume."""
    return [
        Archive(
            volume=volume,
            phone=phone,
            file=file,
            size=int(size),
            written=int(time),
            moved=name if is_moved else "",
        )
        for phone, name, file, size, time in on_phones.list_all(hosts, SCRIPT, "list")
        for volume, is_moved, _ in [name.partition(MOVED)]
        if re.fullmatch(_TIME if is_moved else _FILE, file)
    ]


def named(hosts: Mapping[str, Host], name: str, phone: str) -> list[Archive]:
    """Returns the archives of replaced files with this name, on ``phone`` or else on all phones.
    Raises OperationError if there is none."""
    if archives := [
        archive for archive in find(hosts) if archive.name == name and phone in ("", archive.phone)
    ]:
        return archives
    where = f"{phone} does not have" if phone else "no phone that answers has"
    raise OperationError(f"{where} {name}; `{hint('volumes')}` lists the set-aside files")


def delete(
    targets: Sequence[Archive], hosts: Mapping[str, Host], echo: Callable[[str], None], *, yes: bool
) -> None:
    """Deletes these archives of files that `up` replaced, after confirmation."""
    lines = [
        f"- the {archive.kind} {archive.name} on {archive.phone}, {format_size(archive.size)}"
        for archive in targets
    ]
    confirm("\n".join(["This permanently deletes:", *lines, "All other files stay."]), yes=yes)
    for archive in targets:
        on_phones.run(
            hosts[archive.phone], SCRIPT, "delete", archive.moved or archive.volume, archive.file
        )
        echo(f"deleted {archive.name} on {archive.phone}")
