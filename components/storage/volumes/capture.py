"""Reads volumes while their services run, and pauses the writers only for what changed meanwhile.

``scripts/include/capture.sh`` is the phone's side, and README.md has the design.
"""

import os
from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import chain

from components.remote import shell, streams
from components.remote.parallel import map_all
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, Session, connect

from .on_phones import FILES, FILES_SECONDS

RELEASE_TIMEOUT_SECONDS = 20.0


@dataclass(frozen=True, kw_only=True)
class Differences:
    """What a first pass lacks. The phone's ``folder`` has the ``changed`` paths as they were at the
    moment. ``types`` has every path of that moment, with its ``stat.S_IFMT``."""

    folder: str
    changed: frozenset[str]
    types: Mapping[str, int]


@dataclass(frozen=True, kw_only=True)
class Capture:
    """A running capture of some volumes on one phone. Read each volume's :meth:`files`, call
    :func:`take_moment`, and read its :meth:`changes`. Each step raises PhoneError."""

    session: Session
    dialogue: streams.Dialogue
    id: str

    def files(self, volume: str) -> Generator[bytes]:
        """Streams the volume as a tar. Files that are being written may be torn."""
        return self._receive("files", volume)

    def changes(self, volume: str) -> Generator[bytes]:
        """Streams the tar that turns :meth:`files` into the files of the moment."""
        return self._receive("changes", volume)

    @contextmanager
    def differences(self, volume: str) -> Generator[Differences]:
        """Yields the changes as single files. Fails after the block if they were not kept."""
        folder, *names = os.fsdecode(b"".join(self._receive("differences", volume))).split("\0")
        gap = names.index("")
        typed = (name.rpartition("/") for name in names[gap + 1 : -1])
        yield Differences(
            folder=folder,
            changed=frozenset(map(_in_volume, names[:gap])),
            types={_in_volume(name): int(f"{digit}000", 16) for name, _, digit in typed},
        )
        b"".join(self._receive("check", volume))

    def _receive(self, task: str, volume: str) -> Generator[bytes]:
        line = shell.command(task, self.id, volume, root=True)
        return streams.receive(self.session, line, shell.script(FILES))


def _in_volume(name: str) -> str:
    return "" if name == "." else name.removeprefix("./")


@contextmanager
def capturing(session: Session, volumes: Sequence[str], only: str = "") -> Generator[Capture]:
    """Begins to capture the volumes, or ``only`` the paths that begin so. No service is paused
    after the block."""
    script = shell.script(FILES, {"ONLY": in_state(only)})
    line = shell.command_for_data(script, "capture", *volumes)
    with releasing(session), streams.held(session, line, script) as dialogue:
        yield Capture(session=session, dialogue=dialogue, id=dialogue.hear(FILES_SECONDS))


@contextmanager
def releasing(session: Session) -> Generator[None]:
    """After a failure, undoes what a killed script has left on the phone, such as a pause."""
    try:
        yield
    except PhoneError:
        with suppress(PhoneError):
            run_script(session, FILES, "release", seconds=RELEASE_TIMEOUT_SECONDS)
        raise


def in_state(path: str) -> str:
    """Returns a path as the phones write it in a folder's state."""
    return path.replace("\\", "\\\\").replace("\n", "\\n")


def take_moment(captures: Sequence[Capture]) -> bool:
    """Pauses the writers on all phones, while each phone copies its changes aside. Returns whether
    the pauses had an instant in common: a phone does not wait long for a slow connection."""
    if len(captures) == 1:
        # Nothing is awaited, so the pause does not depend on the wifi.
        captures[0].dialogue.say("pause", "resume")
        captures[0].dialogue.hear()
    else:
        map_all(_pause, captures)
        for capture in captures:
            capture.dialogue.say("resume")
    answers = [capture.dialogue.hear(FILES_SECONDS) for capture in captures]
    return "alone" not in answers


def _pause(capture: Capture) -> None:
    capture.dialogue.say("pause")
    capture.dialogue.hear()


def unpack_first_pass(session: Session, volume: str, stack: str, pieces: Iterable[bytes]) -> None:
    """Unpacks :meth:`Capture.files` beside a volume's present files, for :func:`complete`."""
    _send(session, pieces, "unpack", volume, stack)


def complete(session: Session, volume: str, pieces: Iterable[bytes]) -> None:
    """Applies :meth:`Capture.changes` to a first pass, and stages the result for a replacement."""
    _send(session, pieces, "complete", volume)


def _send(session: Session, pieces: Iterable[bytes], *arguments: str) -> None:
    script = shell.script(FILES)
    line = shell.command_for_data(script, *arguments)
    streams.send(session, line, chain([script.encode()], pieces))


@contextmanager
def sending(
    source: Host,
    name: str,
    target: Host,
    volume: str,
    stack: str,
    counted: Callable[[Iterable[bytes]], Iterable[bytes]] = iter,
) -> Generator[Callable[[], None]]:
    """Sends the first pass over the volume ``name`` to a phone, through the function ``counted``.
    Yields a function that sends the changes, and so stages the files for ``volume``."""
    with (
        connect(source) as reader,
        connect(target) as writer,
        capturing(reader, [name]) as capture,
    ):
        unpack_first_pass(writer, volume, stack, counted(capture.files(name)))

        def finish() -> None:
            take_moment([capture])
            complete(writer, volume, capture.changes(name))

        yield finish
