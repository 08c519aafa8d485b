"""Downloads the official release of Pulumi, if its servers are reachable."""

import hashlib
import platform
import shutil
import tarfile
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from http.client import HTTPException
from pathlib import Path, PurePosixPath
from typing import Final

from cloudlet.errors import SetupError
from cloudlet.terminal.progress import ProgressCounter, print_stderr, reporting
from components.base import atomic_file
from components.base.polling import Deadline
from components.project import downloads, offline
from components.project.layout import Layout
from components.remote.reasons import download_reason

from . import install_log
from .versions import WANTED

# In the order of Pulumi's own installer. Both have the same files.
SOURCES: Final = (
    f"https://github.com/pulumi/pulumi/releases/download/v{WANTED}",
    "https://get.pulumi.com/releases/sdk",
)
_CHECKSUMS: Final = f"pulumi-{WANTED}-checksums.txt"
_MACHINES: Final = {"x86_64": "x64", "amd64": "x64", "aarch64": "arm64", "arm64": "arm64"}
_RESPONSE_TIMEOUT_SECONDS: Final = 4.0
# On a wifi without internet, the DNS lookup alone can take ten seconds.
_PROBE_TIMEOUT_SECONDS: Final = 10.0
_READ_TIMEOUT_SECONDS: Final = 60.0
_BLOCK: Final = 1 << 20
# After a failure, no download is tried for this long, so that later runs skip the timeout.
_RETRY_AFTER_SECONDS: Final = 3600


def archive_name(system: str | None = None, machine: str | None = None) -> str | None:
    """Returns the name of Pulumi's release archive for this platform; None if there is none."""
    kind = _MACHINES.get((machine or platform.machine()).lower())
    name = (system or platform.system()).lower()
    if kind is None or name not in ("linux", "darwin"):
        return None
    return f"pulumi-v{WANTED}-{name}-{kind}.tar.gz"


def reachable(layout: Layout, sources: Iterable[str] = SOURCES) -> bool:
    """Returns whether a download server responds within seconds. Caches a failure for an hour."""
    if offline.is_on():
        return False
    name = archive_name()
    stamp = layout.no_internet
    if name is None or (
        stamp.is_file() and time.time() - stamp.stat().st_mtime < _RETRY_AFTER_SECONDS
    ):
        return False
    deadline = Deadline(_PROBE_TIMEOUT_SECONDS)

    def ask(source: str) -> None:
        # urllib wraps a connection timeout in URLError. A bare TimeoutError means that the server
        # accepted the request, and is only slow.
        with suppress(TimeoutError):
            downloads.get(f"{source}/{name}", _RESPONSE_TIMEOUT_SECONDS).close()

    try:
        with reporting(ProgressCounter(what="asking for Pulumi's download server")):
            _try_sources(layout, [*sources] * 2, ask, deadline)
    except SetupError as error:
        postpone(layout, f"Pulumi's download servers cannot be used ({error})")
        return False
    stamp.unlink(missing_ok=True)
    return True


def postpone(layout: Layout, reason: str) -> None:
    """Prints why Pulumi's download failed, and skips further download attempts for an hour."""
    layout.cache.mkdir(parents=True, exist_ok=True)
    install_log.write(layout, reason)
    layout.no_internet.write_text(f"{reason}\n", encoding="utf-8")
    print_stderr(
        f"{reason}. {install_log.PATH} has the details. cloudlet asks again in an hour, or sooner "
        f"if you remove {layout.no_internet.relative_to(layout.root)}."
    )


def download(layout: Layout, sources: Iterable[str] = SOURCES) -> None:
    """Downloads Pulumi's official executables into `.cloudlet/bin`; raises `SetupError`."""
    name = archive_name()
    if name is None:
        raise SetupError(f"Pulumi has no release for {platform.machine()}")
    layout.cache.mkdir(parents=True, exist_ok=True)
    archive = layout.cache / name
    print_stderr(f"Downloading Pulumi {WANTED} into .cloudlet.")

    def fetch(source: str) -> None:
        with reporting(ProgressCounter(what="downloading Pulumi", unit="MB")) as progress:
            _fetch(f"{source}/{name}", archive, progress)
        _verify(archive, f"{source}/{_CHECKSUMS}")

    try:
        _try_sources(layout, [*sources] * 2, fetch)
        unpack(archive, layout.bin)
    except (SetupError, OSError, tarfile.TarError) as error:
        raise SetupError(f"Cannot download Pulumi: {error}") from None
    finally:
        archive.unlink(missing_ok=True)


def unpack(archive: Path, directory: Path) -> None:
    """Unpacks a Pulumi release's executables into `directory`, without the archive's top folder."""
    directory.mkdir(parents=True, exist_ok=True)
    with tarfile.open(archive) as opened:
        for member in opened:
            if not member.isfile():
                continue
            source = opened.extractfile(member)
            assert source is not None
            program = directory / PurePosixPath(member.name).name
            with source, atomic_file.replacing(program) as fresh, fresh.open("wb") as target:
                shutil.copyfileobj(source, target, _BLOCK)
                fresh.chmod(0o755)


def _try_sources(
    layout: Layout,
    sources: Iterable[str],
    act: Callable[[str], None],
    deadline: Deadline | None = None,
) -> None:
    """Calls `act` with each download URL until one call succeeds; else raises with the reasons.

    No new attempt starts after the deadline has expired.
    """
    reasons: dict[str, str] = {}
    for source in sources:
        if reasons and deadline and deadline.expired:
            break
        try:
            return act(source)
        except (OSError, HTTPException) as error:
            install_log.write(layout, f"{source}: {type(error).__name__}: {error}")
            reasons[source] = download_reason(error)
    raise SetupError("; ".join(dict.fromkeys(reasons.values())))


def _fetch(address: str, path: Path, progress: ProgressCounter) -> None:
    received = 0
    with downloads.get(address, _READ_TIMEOUT_SECONDS) as source, path.open("wb") as target:
        length = int(source.headers.get("Content-Length") or 0)
        progress.total = length // _BLOCK
        while block := source.read(_BLOCK):
            target.write(block)
            received += len(block)
            progress.done = received // _BLOCK
    if received < length:
        raise OSError(f"the download stopped after {received // _BLOCK} MB")


def _verify(archive: Path, checksums: str) -> None:
    with downloads.get(checksums, _READ_TIMEOUT_SECONDS) as source:
        lines = source.read().decode(errors="replace").splitlines()
    with archive.open("rb") as opened:
        actual = hashlib.file_digest(opened, "sha256").hexdigest()
    if [actual, archive.name] not in (line.split() for line in lines):
        raise OSError(f"{archive.name} does not have its published checksum")
