"""Reads the built-in templates, and catalogues in the layout of
https://github.com/Dokploy/templates."""

import json
import re
import tarfile
import zlib
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from http.client import HTTPException
from pathlib import Path
from typing import IO

from cloudlet.operations import plain_file
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import own_values
from cloudlet.operations.pulumi_cli import PulumiStack
from components.base import atomic_file
from components.config.fields import from_root
from components.project import downloads, ignored_folders
from components.project.layout import Layout
from components.remote.reasons import logged_download_reason

COMMIT = "285e667c68668c7774cb0dc9d11216563210f254"
DEFAULT = f"https://github.com/Dokploy/templates/archive/{COMMIT}.tar.gz"
COMPOSE, SETTINGS, ABOUT = "docker-compose.yml", "template.toml", "meta.json"
LICENSE, INSTRUCTIONS = "LICENSE", "instructions.md"
_OF_TEMPLATE = (COMPOSE, SETTINGS, ABOUT, LICENSE, INSTRUCTIONS)
# GitHub puts everything into one folder of the archive.
_WANTED = re.compile(
    rf"(?:\./)?(?:[^/]+/)?({LICENSE}|blueprints/[A-Za-z0-9][A-Za-z0-9_.-]*/"
    rf"(?:{'|'.join(map(re.escape, _OF_TEMPLATE))}))"
)
_LARGEST_FILE = 1024**2
_LARGEST_ARCHIVE = 256 * 1024**2
_TIMEOUT_SECONDS = 30
_BUILT_IN = Path(__file__).with_name("templates")


@dataclass(frozen=True, kw_only=True)
class Catalogue:
    """A set of application templates. ``templates`` maps a template's name to its files' texts by
    file name. ``built_in`` names the templates that ship with cloudlet. ``problem`` is the error if
    the remote templates could not be loaded."""

    templates: Mapping[str, Mapping[str, str]]
    built_in: frozenset[str] = frozenset()
    problem: str = ""


def built_in() -> Catalogue:
    """Returns the templates that ship with cloudlet."""
    templates: dict[str, dict[str, str]] = {}
    for file in sorted(_BUILT_IN.glob("*/*")):
        if file.name in _OF_TEMPLATE:
            templates.setdefault(file.parent.name, {})[file.name] = file.read_text("utf-8")
    return Catalogue(templates=templates, built_in=frozenset(templates))


def offered(stack: PulumiStack, root: Path, template: str = "") -> Catalogue:
    """Returns the lab's configured template catalogue; by default, Dokploy's plus cloudlet's own.

    With the default catalogue, returns only cloudlet's built-in templates if ``template`` is one of
    them, or if the download fails. Any other unreadable catalogue raises OperationError.
    """
    if (place := _place(stack)) != DEFAULT:
        return _read(place, root)
    bundled = built_in()
    if template in bundled.templates:
        return bundled
    try:
        return replace(bundled, templates={**_read(place, root).templates, **bundled.templates})
    except OperationError as error:
        return replace(bundled, problem=str(error))


def read(stack: PulumiStack, root: Path) -> Catalogue:
    """Reads the lab's catalogue, by default Dokploy's. Raises OperationError if that fails."""
    return _read(_place(stack), root)


def _place(stack: PulumiStack) -> str:
    settings: Mapping[str, object] | None = (
        plain_file.settings(stack.file) if stack.file.exists() else {}
    )
    if settings is None:
        settings = {key: setting["value"] for key, setting in own_values(stack).items()}
    return str(settings.get("catalogue") or DEFAULT)


def _read(place: str, root: Path) -> Catalogue:
    # Only the default catalogue is cached, because it is one fixed commit.
    cache = Layout(root=root).cache / f"catalogue-{COMMIT}.json" if place == DEFAULT else None
    with suppress(OSError, ValueError):
        if cache:
            return Catalogue(templates=json.loads(cache.read_bytes()))
    try:
        templates = _templates(dict(_files(place, root)))
    except (OSError, EOFError, ValueError, HTTPException, tarfile.TarError, zlib.error) as error:
        reason = logged_download_reason("catalogue", error)
        raise OperationError(
            f"cannot read the catalogue {place}: {reason}. In the lab's file, "
            "cloudlet:catalogue can name a folder with templates, or the path or address of their "
            ".tar.gz file"
        ) from None
    with suppress(OSError):
        if cache:
            ignored_folders.make_generated(cache.parent)
            atomic_file.write(cache, json.dumps(templates))
    return Catalogue(templates=templates)


def _templates(files: Mapping[str, bytes]) -> dict[str, dict[str, str]]:
    texts = {path: data.decode("utf-8-sig", "replace") for path, data in sorted(files.items())}
    shared = {LICENSE: texts.pop(LICENSE)} if LICENSE in texts else {}
    files_by_template: dict[str, dict[str, str]] = {}
    for path, text in texts.items():
        _, template, name = path.split("/")
        files_by_template.setdefault(template, dict(shared))[name] = text
    if not files_by_template:
        raise ValueError(f"it has no file blueprints/NAME/{COMPOSE}")
    return files_by_template


def _files(place: str, root: Path) -> Iterator[tuple[str, bytes]]:
    """Yields the path and content of each file of the catalogue at a URL, folder or archive. Skips
    symbolic links, because they may lead to the user's own files."""
    if place.startswith(("http://", "https://")):
        with downloads.get(place, _TIMEOUT_SECONDS) as answer:
            yield from _unpacked(answer)
    elif (path := from_root(root, place).resolve()).is_dir():
        for file in (path / LICENSE, *path.glob("blueprints/*/*")):
            name = file.relative_to(path).as_posix()
            if _WANTED.fullmatch(name) and file.is_file() and file.resolve() == file:
                yield name, _content(name, file.open("rb"))
    else:
        with path.open("rb") as archive:
            yield from _unpacked(archive)


def _unpacked(stream: IO[bytes]) -> Iterator[tuple[str, bytes]]:
    """Yields a catalogue archive's files from memory, so no untrusted path is written to disk."""
    try:
        archive = tarfile.open(fileobj=stream, mode="r|*")  # noqa: SIM115  closed below
    except TypeError:
        # tarfile raises this if the stream ends inside gzip's header.
        raise EOFError("its archive is incomplete") from None
    with archive:
        for member in archive:
            if member.offset_data + member.size > _LARGEST_ARCHIVE:
                raise ValueError(f"it is larger than {_LARGEST_ARCHIVE // 1024**2} MiB")
            wanted = _WANTED.fullmatch(member.name)
            if wanted and member.isfile() and (file := archive.extractfile(member)):
                yield wanted[1], _content(wanted[1], file)
        # tarfile takes an incomplete header for the empty block that ends an archive.
        if archive.fileobj.tell() != archive.offset + tarfile.BLOCKSIZE:
            raise EOFError("its archive is incomplete")


def _content(name: str, file: IO[bytes]) -> bytes:
    with file:
        data = file.read(_LARGEST_FILE + 1)
    if len(data) > _LARGEST_FILE:
        raise ValueError(f"{name} is larger than 1 MiB")
    return data
