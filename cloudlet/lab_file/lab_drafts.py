"""Changes a lab's config file wholly or not at all, and one command at a time.

Pulumi rewrites a file in place, once for each value. So it gets a draft, which replaces the lab's
file in one step.
"""

from collections.abc import Generator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from pathlib import Path

from cloudlet.errors import SetupError
from components.base import atomic_file
from components.project import file_lock

_OPEN: ContextVar[frozenset[Path]] = ContextVar("drafts", default=frozenset())


def path_for(file: Path, ending: str = "") -> Path:
    """Returns the path of the file's draft, or of a helper file with this ``ending``."""
    return file.parent.resolve() / ".cloudlet" / "drafts" / f"{file.name}{ending}"


def current(file: Path) -> Path:
    """Returns the file's draft inside of :func:`changing`, and else the file."""
    return path_for(file) if path_for(file) in _OPEN.get() else file


@contextmanager
def changing(file: Path) -> Generator[Path]:
    """Locks ``file``, and yields its draft, which replaces it if the outermost block succeeds.
    The draft of a missing file is missing, too.

    Raises:
        SetupError: the file cannot be written, or an editor has saved it meanwhile.
    """
    if (draft := current(file)) in _OPEN.get():
        yield draft
        return
    draft = path_for(file)
    with ExitStack() as held:
        with _reporting(file):
            held.enter_context(file_lock.exclusive(path_for(file, ".lock")))
            draft.unlink(missing_ok=True)
            if (before := _content(file)) is not None:
                draft.touch(0o600)
                draft.write_bytes(before)
        held.callback(draft.unlink, missing_ok=True)
        held.callback(_OPEN.reset, _OPEN.set(_OPEN.get() | {draft}))
        yield draft
        if (after := _content(draft)) is None or after == before:
            return
        if _content(file) != before:
            raise SetupError(
                f"{file.name} was edited while this command ran, and keeps that edit; run the "
                "command again"
            )
        with _reporting(file):
            atomic_file.edit(file, after)


def _content(file: Path) -> bytes | None:
    return file.read_bytes() if file.is_file() else None


@contextmanager
def _reporting(file: Path) -> Generator[None]:
    try:
        yield
    except OSError as error:
        raise SetupError(f"cannot change {file}: {error.strerror}") from None
