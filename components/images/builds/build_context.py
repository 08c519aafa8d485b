"""Finds an image's build context, and computes a digest of its content."""

import hashlib
import json
import os
import stat
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from components.base import missing_content, private_keys, user_files
from components.base.errors import CloudletError
from components.base.secret_names import is_secret_file
from components.base.slow_hash import slow_hash
from components.compose import Build
from components.project import submodules

from . import file_list
from .dockerfile import mistake
from .ignore_file import IgnoreError, IgnorePatterns, PatternMatches, literal, parse

# Changing this number rebuilds every image.
_FORMAT = "2"
# Has a lab's state and keys.
_STATE_FOLDER = ".cloudlet"
_USUAL_UMASKS = (0o022, 0o002, 0o027, 0o007, 0o077, 0o000)


class ContextError(CloudletError):
    """The build context is invalid. The caller prefixes the message with ``services.X.build``."""


@dataclass(frozen=True, kw_only=True)
class PrivateFiles:
    """Files that do not belong into an image. No build gets ``keys``, or ``of_lab``, which have
    encrypted keys, or change during `update`. It gets one of the ``secrets``, a file with the name
    of one, or another private key, only if its ``.dockerignore`` has that path after a ``!``."""

    keys: Collection[Path] = ()
    of_lab: Collection[Path] = ()
    secrets: Collection[Path] = ()


@dataclass(frozen=True, kw_only=True)
class BuildSource:
    """The build of another stack that a service takes. ``rebuilt`` is that of its context."""

    stack: str
    repository: str
    rebuilt: int


@dataclass(frozen=True, kw_only=True)
class Context:
    """A build context. ``ignore`` is its ``.dockerignore`` file, or ``None``.

    ``digest`` changes with everything that may change the image: the files, the Dockerfile and the
    build's settings. File permissions count, except for what the umask of the checkout has done
    to them. The content of a build's secrets does not count. Build arguments may be secret,
    so they are hashed with a deliberately slow function, which makes them hard to guess.
    """

    folder: Path
    dockerfile: Path
    ignore: Path | None
    digest: str
    former: tuple[str, ...] = ()
    """The digests that earlier releases gave these files, with each usual umask."""
    files: str = ""
    """The files that count for the digest, as a :mod:`.file_list`."""
    unreadable: int = 0
    """The number of files that other users may not read, such as that of a container."""
    withheld: tuple[str, ...] = ()
    """Lines that the builder adds to the ``.dockerignore``."""
    secret_files: tuple[str, ...] = ()
    """Those of the ``withheld`` lines that name a stack's env file or secret file."""
    rebuilt: int = 0
    """When `update` last gave the image a fresh base, by the lock file."""
    source: BuildSource | None = None
    """Where the image comes from, if the stack has ``buildsFrom``."""
    pinned: str = ""
    """The earlier build that runs in place of these files, by the lock file."""
    lacking: str = ""
    """Names a path of which the git clone lacks the content, with the remedy."""


# By stack and service.
type Contexts = Mapping[str, Mapping[str, Context]]


def find(build: Build, beside: Path, private: PrivateFiles | None = None) -> Context:
    """Finds the context of ``build``, relative to the folder ``beside``. Raises ContextError."""
    folder = beside / Path(build.context).expanduser()
    if why := submodules.why_absent(folder / build.dockerfile):
        raise ContextError(why)
    if not folder.is_dir():
        raise ContextError(
            f'there is no folder "{build.context}"; write a path that starts at the compose '
            "file's folder"
        )
    dockerfile = folder / build.dockerfile
    if not dockerfile.is_file():
        raise ContextError(
            f'there is no file "{build.dockerfile}" in "{build.context}"; write this file, or '
            "write the name of your file under dockerfile:"
        )
    specific_ignore = dockerfile.with_name(f"{dockerfile.name}.dockerignore")
    ignore = next(
        (file for file in (specific_ignore, folder / ".dockerignore") if file.is_file()), None
    )
    try:
        context = _survey(build, folder, dockerfile, ignore, private or PrivateFiles())
        problem = _mistake(dockerfile, build.target)
    except IgnoreError as error:
        assert ignore is not None
        raise ContextError(f"{_display_path(ignore, folder, build)}, {error}") from None
    except (OSError, UnicodeDecodeError) as error:
        name = getattr(error, "filename", None) or str(ignore)
        reason = getattr(error, "strerror", None) or "it is not UTF-8 text"
        shown = _display_path(Path(name), folder, build)
        raise ContextError(f"{shown} cannot be read: {reason}") from None
    if problem:
        raise ContextError(f'"{build.dockerfile}" in "{build.context}" {problem}')
    return context


def paths(context: Context) -> list[Path]:
    """Returns the files and folders that the ``.dockerignore`` leaves. Raises OSError."""
    return [path for _, path in _entries(context.folder, _ignored(context.ignore))]


def _display_path(file: Path, folder: Path, build: Build) -> str:
    return f'"{os.path.relpath(file, folder)}" in "{build.context}"'


def read_text(file: Path, errors: str = "strict") -> str:
    """Reads a Dockerfile or a .dockerignore, with Unix line ends and no BOM. Raises OSError."""
    text = user_files.read_bytes(file).decode("utf-8-sig", errors)
    return text.replace("\r\n", "\n").replace("\r", "\n")


def _ignored(file: Path | None) -> IgnorePatterns:
    return parse(read_text(file)) if file else IgnorePatterns()


def _mistake(dockerfile: Path, target: str) -> str:
    # buildah uses a preprocessor for such a file.
    if dockerfile.suffix == ".in":
        return ""
    return mistake(read_text(dockerfile, errors="replace"), target)


def _survey(
    build: Build, folder: Path, dockerfile: Path, ignore: Path | None, private: PrivateFiles
) -> Context:
    recipe = _content(dockerfile)
    keys, of_lab = _inside(folder, private.keys), _inside(folder, private.of_lab)
    patterns, named = _ignored(ignore), _inside(folder, private.secrets)
    files = {path: file for path, file in _entries(folder, patterns) if path not in keys}
    secrets = {
        path
        for path, file in files.items()
        if (path in named or is_secret_file(file.name) or private_keys.is_key(folder, path))
        and file != dockerfile
        and stat.S_ISREG(file.lstat().st_mode)
        and not patterns.asks_for(path)
    }
    files = {path: file for path, file in files.items() if path not in secrets}
    modes = {path: file.lstat().st_mode for path, file in files.items()}
    contents = {path: _content_of(file, modes[path]) for path, file in files.items()}
    head = [_FORMAT, build.dockerfile, build.target, _hash_args(build.args), *sorted(build.secrets)]

    def digest(counted: Mapping[str, int], *options: str) -> str:
        checksum = hashlib.sha256(json.dumps([*head, *options]).encode() + recipe)
        for path, mode in sorted(counted.items()):
            checksum.update(
                f"{path}\0{_kind(mode)}".encode(errors="surrogateescape") + contents[path]
            )
        return checksum.hexdigest()

    usual = _with_usual_umasks(modes, dockerfile.stat().st_mode)
    # The first `update` may create the lock file's folder.
    skipped = of_lab | {path.rpartition("/")[0] for path in of_lab}
    counted = {path: mode for path, mode in usual[0].items() if path not in skipped}
    listed = {
        path: _kind(mode).encode() + contents[path]
        for path, mode in counted.items()
        if not stat.S_ISDIR(mode)
    }
    return Context(
        folder=folder,
        dockerfile=dockerfile,
        ignore=ignore,
        digest=digest(counted, *["pull"] * build.pull, *["no_cache"] * build.no_cache),
        former=tuple(sorted({*map(digest, [modes, *usual])})),
        files=file_list.dump({os.path.relpath(dockerfile, folder): recipe, **listed}),
        unreadable=sum(not modes[path] & stat.S_IROTH for path in counted),
        withheld=(f"**/{_STATE_FOLDER}", *map(literal, sorted(keys | of_lab | secrets))),
        secret_files=tuple(map(literal, sorted(secrets))),
        lacking=next(_lacking(build, folder, modes), ""),
    )


def _lacking(build: Build, folder: Path, modes: Mapping[str, int]) -> Iterator[str]:
    empty = {os.path.relpath(path, folder) for path in submodules.empty_around(folder)}
    for path, mode in sorted(modes.items()):
        why = submodules.EMPTY if path in empty else ""
        if stat.S_ISREG(mode):
            with (folder / path).open("rb") as file:
                why = missing_content.why_missing(file.read(missing_content.START_BYTES))
        if why:
            yield (
                f"{_display_path(folder / path, folder, build)} {why}. If the build does not need "
                "it, list it in .dockerignore"
            )


def _inside(folder: Path, files: Iterable[Path]) -> set[str]:
    """Returns the paths within ``folder`` of those files whose content lies there."""
    top, real = folder.resolve(), (Path(os.path.realpath(file)) for file in files)
    return {file.relative_to(top).as_posix() for file in real if file.is_relative_to(top)}


def _with_usual_umasks(modes: Mapping[str, int], sample: int) -> list[dict[str, int]]:
    """Returns the ``modes`` as each usual umask would have made them. ``sample`` is the mode of an
    ordinary file. A mode that does not fit that file's umask, 022 or 002 was chosen, and stays."""
    sample_umask = ~sample & 0o066 | (~sample & 0o044) >> 2
    unmasked = {
        full & ~umask: full for full in (0o666, 0o777) for umask in (sample_umask, 0o022, 0o002)
    }
    return [
        {
            path: mode & ~0o777 | full & ~umask if (full := unmasked.get(mode & 0o777)) else mode
            for path, mode in modes.items()
        }
        for umask in _USUAL_UMASKS
    ]


def _hash_args(args: object) -> str:
    if not args:
        return ""
    text = json.dumps(args, sort_keys=True, default=dict)
    return slow_hash(text.encode(), "build", 100_000)


def _entries(
    folder: Path, ignored: IgnorePatterns, inside: str = "", above: PatternMatches = ()
) -> Iterator[tuple[str, Path]]:
    """Yields the relative and full path of each file and folder that is not ignored.

    Docker includes an ignored folder if a file in it is not ignored.
    """
    user_files.check_folder_depth(folder, inside.count("/"))
    with os.scandir(folder) as entries:
        for entry in (entry for entry in entries if entry.name != _STATE_FOLDER):
            path = f"{inside}{entry.name}"
            is_ignored, matches = ignored.match(path, above)
            below: list[tuple[str, Path]] = []
            if entry.is_dir(follow_symlinks=False) and (not is_ignored or ignored.has_exceptions):
                below = list(_entries(Path(entry.path), ignored, f"{path}/", matches))
            if below or not is_ignored:
                yield path, Path(entry.path)
                yield from below


def _kind(mode: int) -> str:
    if stat.S_ISLNK(mode):
        return "link "
    return (
        f"file {stat.S_IMODE(mode):o} " if stat.S_ISREG(mode) else f"folder {stat.S_IMODE(mode):o}"
    )


def _content_of(path: Path, mode: int) -> bytes:
    if stat.S_ISLNK(mode):
        return str(path.readlink()).encode(errors="surrogateescape")
    return _content(path) if stat.S_ISREG(mode) else b""


def _content(path: Path) -> bytes:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").digest()
