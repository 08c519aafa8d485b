"""Pins the installed cloudlet in a project's ``requirements.txt``.

A bare ``cloudlet==VERSION`` would make pip fetch whatever package has that name on PyPI. So the
line is always a URL or a file.
"""

import csv
import io
import json
import re
import zipfile
from importlib import metadata
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

from cloudlet.errors import SetupError
from components.base import atomic_file, user_files
from components.project.folder import SOURCE

FILE: Final = "requirements.txt"
WHEELS: Final = "vendor"
_OWN_LINE: Final = re.compile(
    rf"\s*(?:(?P<wheel>(?:\./)?{WHEELS}/cloudlet-[^/\s]+\.whl)"
    r"|(?:(?:-e\s+)?[^#\s]+#(?:\S*&)?egg=)?cloudlet(?![\w.-]))",
    re.IGNORECASE,
)
# An installer adds these files to a wheel's metadata, or rewrites them.
_OF_INSTALLER: Final = ("RECORD", "INSTALLER", "REQUESTED", "direct_url.json", "uv_cache.json")


def write(folder: Path, source: Path = SOURCE) -> list[str]:
    """Pins the cloudlet that is installed in ``source``, and returns the paths that it wrote. Other
    lines of the file stay. Unless cloudlet came from an HTTPS URL, the project gets its wheel."""
    installed = _installed(source)
    wheels: list[str] = []
    if installed is None:
        line = f"cloudlet @ {source.as_uri()}  # for CI, write git+https://… with a commit"
    else:
        # https://packaging.python.org/en/latest/specifications/direct-url-data-structure/
        origin: dict[str, Any] = json.loads(installed.read_text("direct_url.json") or "{}")
        url = urlsplit(_pinned_url(origin))
        if url.scheme.endswith("https") and "@" not in url.netloc:
            line = f"cloudlet @ {url.geturl()}  # version {installed.version}"
        else:
            wheels.append(f"{WHEELS}/cloudlet-{installed.version}-py3-none-any.whl")
            _pack(installed, folder / wheels[0])
            public = url._replace(netloc=url.netloc.rpartition("@")[2], query="").geturl()
            line = f"./{wheels[0]}  # from {public or 'a package index'}"
    text = _read(folder)
    # A backslash continues a line, as before each hash of a locked package.
    lines = re.split(r"(?<![\\\r])\r?\n", text.rstrip("\r\n")) if text else []
    pins = {at: pin for at, old_line in enumerate(lines) if (pin := _OWN_LINE.match(old_line))}
    kept = [old_line for at, old_line in enumerate(lines) if at not in pins]
    kept.insert(min(pins, default=len(kept)), line)
    new = ("\r\n" if "\r\n" in text else "\n").join([*kept, ""])
    atomic_file.edit(folder / FILE, new.encode(errors="surrogateescape"))
    for pin in pins.values():
        if pin["wheel"] and pin["wheel"].removeprefix("./") not in wheels:
            (folder / pin["wheel"]).unlink(missing_ok=True)
    return [FILE, *wheels]


def renew(folder: Path) -> list[str]:
    """Replaces an existing pin, and returns the paths that it renewed. A checkout leaves it
    alone, because CI cannot install from its path."""
    if not (_installed(SOURCE) and _pins(folder)):
        return []
    files = (folder / FILE, *folder.glob(f"{WHEELS}/cloudlet-*.whl"))
    before = {file: file.read_bytes() for file in files if file.is_file()}
    return [
        name
        for name in write(folder, SOURCE)
        if (folder / name).read_bytes() != before.get(folder / name)
    ]


def is_kept(folder: Path) -> bool:
    """Returns whether :func:`renew` leaves a pin that may name a different cloudlet."""
    return not _installed(SOURCE) and any(
        SOURCE.as_uri() not in pin.split() for pin in _pins(folder)
    )


def _pins(folder: Path) -> list[str]:
    return [line for line in _read(folder).splitlines() if _OWN_LINE.match(line)]


def _installed(source: Path) -> metadata.Distribution | None:
    return next(iter(metadata.distributions(name="cloudlet", path=[str(source)])), None)


def _read(folder: Path) -> str:
    try:
        content = user_files.read_bytes(folder / FILE)
    except FileNotFoundError:
        return ""
    except user_files.FileTooLargeError as error:
        raise SetupError(f"{FILE} cannot be read: {error.strerror}; make it smaller") from None
    return user_files.decoded(content, "surrogateescape")


def _pinned_url(origin: dict[str, Any]) -> str:
    url: str = origin.get("url", "")
    if vcs := origin.get("vcs_info"):
        url = f"{vcs['vcs']}+{url}@{vcs['commit_id']}"
    parts = {
        "sha256": origin.get("archive_info", {}).get("hashes", {}).get("sha256"),
        "subdirectory": origin.get("subdirectory"),
    }
    return f"{url}#{'&'.join(f'{key}={part}' for key, part in parts.items() if part)}".removesuffix(
        "#"
    )


def _pack(installed: metadata.Distribution, wheel: Path) -> None:
    """Puts an installed package back into a wheel. Its source may be gone, or have changed."""
    info = f"cloudlet-{installed.version}.dist-info"
    files = [
        file
        for file in installed.files or ()
        if not {"..", "__pycache__"} & {*file.parts}
        and not (file.parts[0] == info and file.name in _OF_INSTALLER)
    ]
    record = io.StringIO()
    rows = [
        (file, file.hash and f"{file.hash.mode}={file.hash.value}", file.size) for file in files
    ]
    csv.writer(record).writerows([*rows, (f"{info}/RECORD", "", "")])
    wheel.parent.mkdir(exist_ok=True)
    with (
        atomic_file.replacing(wheel) as part,
        zipfile.ZipFile(part, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False) as archive,
    ):
        for file in files:
            archive.write(str(file.locate()), file.as_posix())
        # A ZipInfo has a fixed date, so the same installation gives the same wheel.
        archive.writestr(zipfile.ZipInfo(f"{info}/RECORD"), record.getvalue())
