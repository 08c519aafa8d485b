"""Pins the installed cloudlet in a project's ``requirements.txt``.

A bare ``cloudlet==VERSION`` would make pip fetch whatever package has that name on PyPI. So the
line is always a URL or a file.
"""

import codecs
import csv
import io
import json
import re
import zipfile
from importlib import metadata
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

from cloudlet.toolchain.errors import ToolchainError
from components.project import atomic_file, user_files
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
    own = {at: found for at, it in enumerate(lines) if (found := _OWN_LINE.match(it))}
    kept = [it for at, it in enumerate(lines) if at not in own]
    kept.insert(min(own, default=len(kept)), line)
    new = ("\r\n" if "\r\n" in text else "\n").join([*kept, ""])
    atomic_file.edit(folder / FILE, new.encode(errors="surrogateescape"))
    for found in own.values():
        if found["wheel"] and found["wheel"].removeprefix("./") not in wheels:
            (folder / found["wheel"]).unlink(missing_ok=True)
    return [FILE, *wheels]


def renew(folder: Path) -> list[str]:
    """Replaces an existing pin, and returns the paths that it renewed. A checkout leaves it
    alone, because CI cannot install from its path."""
    if not (_installed(SOURCE) and _pins(folder)):
        return []
    files = (folder / FILE, *folder.glob(f"{WHEELS}/cloudlet-*.whl"))
    before = {it: it.read_bytes() for it in files if it.is_file()}
    return [
        it for it in write(folder, SOURCE) if (folder / it).read_bytes() != before.get(folder / it)
    ]


def is_kept(folder: Path) -> bool:
    """Returns whether :func:`renew` leaves a pin that may name a different cloudlet."""
    return not _installed(SOURCE) and any(SOURCE.as_uri() not in it.split() for it in _pins(folder))


def _pins(folder: Path) -> list[str]:
    return [it for it in _read(folder).splitlines() if _OWN_LINE.match(it)]


def _installed(source: Path) -> metadata.Distribution | None:
    return next(iter(metadata.distributions(name="cloudlet", path=[str(source)])), None)


def _read(folder: Path) -> str:
    try:
        content = user_files.read_bytes(folder / FILE)
    except FileNotFoundError:
        return ""
    except user_files.FileTooLargeError as error:
        raise ToolchainError(f"{FILE} cannot be read: {error.strerror}; make it smaller") from None
    # PowerShell's `pip freeze >requirements.txt` writes UTF-16.
    encoding = "utf-16" if content.startswith(codecs.BOM_UTF16_LE) else "utf-8-sig"
    return content.decode(encoding, errors="surrogateescape")


def _pinned_url(origin: dict[str, Any]) -> str:
    url: str = origin.get("url", "")
    if vcs := origin.get("vcs_info"):
        url = f"{vcs['vcs']}+{url}@{vcs['commit_id']}"
    parts = {
        "sha256": origin.get("archive_info", {}).get("hashes", {}).get("sha256"),
        "subdirectory": origin.get("subdirectory"),
    }
    return f"{url}#{'&'.join(f'{key}={it}' for key, it in parts.items() if it)}".removesuffix("#")


def _pack(installed: metadata.Distribution, wheel: Path) -> None:
    """Puts an installed package back into a wheel. Its source may be gone, or have changed."""
    info = f"cloudlet-{installed.version}.dist-info"
    files = [
        it
        for it in installed.files or ()
        if not {"..", "__pycache__"} & {*it.parts}
        and not (it.parts[0] == info and it.name in _OF_INSTALLER)
    ]
    record = io.StringIO()
    rows = [(it, it.hash and f"{it.hash.mode}={it.hash.value}", it.size) for it in files]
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
