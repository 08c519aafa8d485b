"""The two logs of a lab, to which all processes of a run append.

``<lab>.log`` always gets errors, so that a bug report can explain a run without debug logging.
``<lab>.debug.log`` also gets each script and request, if :data:`DEBUG` is set.
"""

import os
import time
import traceback
from collections.abc import Callable, Generator, Iterable, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from threading import Lock
from typing import Any, Final

from components.base import user_files
from components.base.redaction import SECRET_NAME, Redactor
from components.run import shared

from . import ignored_folders, run_options, stack_settings
from .folder import lab_folder
from .hints import hint, option_hint
from .public_passphrase import MADE_UP

DEBUG: Final = "CLOUDLET_DEBUG"
CONFIG_FILE: Final = stack_settings.CONFIG_FILE
WITHHELD: Final = "(left out: without the lab's passphrase, cloudlet cannot take secrets out of it)"
# A larger log loses its older half.
MAX_BYTES: Final = 4_000_000
SLOW_POLL_SECONDS: Final = 1.0

# Returns the lab's decrypted configuration, or None if that is impossible.
Decrypt = Callable[[], Mapping[str, Any] | None]


class Log:
    """A lab's log files, in `.cloudlet/logs`. Decrypts secrets only if a line needs redaction."""

    def __init__(self, lab: str, decrypt: Decrypt, file: Path | None = None) -> None:
        self.file = file or stack_settings.file_of(lab_folder(), lab)
        self.errors = self.file.parent / ".cloudlet" / "logs" / f"{lab}.log"
        self.debug = self.errors.with_suffix(".debug.log")
        # Until a span begins, an error cannot contain a phone's output or a secret.
        self.has_spans = False
        self._decrypt: Decrypt | None = decrypt
        self._configuration: Mapping[str, Any] | None = None
        self._redactor: Redactor | None = None
        self._mutex = Lock()
        self._polls: dict[tuple[str, str], str] = {}

    def repeats(self, subject: str, action: str, result: str) -> bool:
        """Stores a poll's ``result``, and returns whether the previous poll had the same one."""
        before = self._polls.get((subject, action))
        self._polls[subject, action] = result
        return before == result

    def knows_secrets(self) -> bool:
        """Returns whether the lab's secrets are available for redaction; decrypts them once."""
        with self._mutex:
            if self._decrypt:
                self._configuration = self._decrypt()
                self._decrypt = self._redactor = None
        return self._configuration is not None

    def redactor(self) -> Redactor:
        """Returns the log's redactor. Call :meth:`knows_secrets` first to decrypt the secrets."""
        with self._mutex:
            if self._redactor is None:
                written: dict[str, Any] = {}
                with suppress(OSError, ValueError, LookupError, TypeError):
                    written = dict(user_files.read_yaml(self.file)["config"])
                self._redactor = Redactor(self._configuration or written, written)
                self._redactor.hide(
                    value
                    for key, value in os.environ.items()
                    if SECRET_NAME.search(key) and key != MADE_UP
                )
            return self._redactor

    def write(self, subject: str, text: str, *, always: bool) -> None:
        """Appends a redacted line. Write errors are ignored, so that they never fail a run."""
        files = [*([self.errors] if always else []), *([self.debug] if is_debug() else [])]
        if not files or not self.file.is_file():
            return
        now = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        if is_debug():
            self.knows_secrets()
        text = without_stack_secrets(text.strip())
        words = self.redactor()(f"{subject}  {text}").replace("\n", "\n    ")
        for file in files:
            with suppress(OSError):
                _append(file, f"{now}  [{os.getpid()}]  {words}\n".encode(errors="replace"))


class _ActiveLog:
    log: Log | None = None


class _StackSecrets:
    """The secrets that the configuration lacks, such as those of env files."""

    def __init__(self) -> None:
        self.values: frozenset[str] = frozenset()
        self.redactor = Redactor({})
        self.mutex = Lock()


@dataclass
class Span:
    """An operation that :func:`span` logs. Set ``result`` to the text to log as its outcome."""

    result: str = "ok"


def start(log: Log) -> None:
    """Makes this process write to ``log``. Before this call, it logs nothing."""
    shared(_ActiveLog).log = log


def start_in_pulumi(lab: str, configuration: Mapping[str, Any]) -> None:
    """Starts logging inside the Pulumi program or a provider, with a decrypted configuration."""
    log = Log(lab, lambda: configuration)
    log.knows_secrets()
    start(log)


def is_debug() -> bool:
    """Returns whether this run writes the debug log."""
    return os.environ.get(DEBUG, "").lower() not in ("", "0", "n", "no", "false", "off")


def write(subject: str, text: str, *, always: bool = False) -> None:
    """Logs a line. Pass text from a phone or a Pulumi plugin through :func:`guarded` first."""
    if log := shared(_ActiveLog).log:
        log.write(subject, text, always=always)


def guarded(text: str) -> str:
    """Returns ``text``, or a placeholder if the lab's secrets cannot be decrypted to redact it."""
    log = shared(_ActiveLog).log
    return text if log and log.knows_secrets() else WITHHELD


def hide(values: Iterable[str]) -> None:
    """Adds secrets of stacks, which the logs and :func:`without_stack_secrets` then redact."""
    known = shared(_StackSecrets)
    with known.mutex:
        new = {*values} - known.values
        known.values |= new
        known.redactor.hide(new)


def stack_secrets() -> frozenset[str]:
    """Returns all values that :func:`hide` has received in this process."""
    return shared(_StackSecrets).values


def without_stack_secrets(text: str) -> str:
    """Redacts text that a service has printed. Pulumi redacts only its configuration's secrets."""
    known = shared(_StackSecrets)
    with known.mutex:
        return known.redactor.hide_values(text)


def redacted(text: str) -> str:
    """Returns ``text`` without any secret that this process knows; empty if it cannot know them."""
    log, known = shared(_ActiveLog).log, shared(_StackSecrets)
    with known.mutex:
        text = known.redactor.hide_distinctive(text)
    return log.redactor().hide_distinctive(text) if log and log.knows_secrets() else ""


def hide_encoded(text: str) -> str:
    """Redacts Base64 and hex secrets in text that Pulumi will print, such as a service's log."""
    log = shared(_ActiveLog).log
    return log.redactor().hide_encoded(text) if log and log.knows_secrets() else text


@contextmanager
def span(subject: str, action: str, *, is_poll: bool = False) -> Generator[Span]:
    """Logs the start, duration and result of a block, so that the log shows what hangs.

    Polls would fill the log, so a poll is logged only if it is slow or its result has changed.
    """
    log = shared(_ActiveLog).log
    made, began = Span(), time.monotonic()
    if log:
        log.has_spans = True
    if not is_poll:
        write(subject, f"{action}  started")
    try:
        yield made
    except BaseException as error:
        made.result = f"{type(error).__name__}: {guarded(str(error)) if is_debug() else ''}"
        raise
    finally:
        seconds = time.monotonic() - began
        is_repeated = is_poll and log is not None and log.repeats(subject, action, made.result)
        if not is_repeated or seconds >= SLOW_POLL_SECONDS:
            write(subject, f"{action}  {seconds:.3f} s  {made.result}")


def failure(subject: str, error: BaseException) -> None:
    """Logs an error whose text is a message for the user."""
    log = shared(_ActiveLog).log
    text = guarded(str(error)) if log and log.has_spans else str(error)
    write(subject, f"error: {text}", always=True)


def failure_in_pulumi(subject: str, error: BaseException) -> None:
    """Logs an error message, unless the `cloudlet` command will log it from Pulumi's events."""
    if not run_options.current().logs_events:
        failure(subject, error)


def crash(subject: str, error: BaseException) -> str:
    """Logs an unexpected exception, and returns advice on how to report the bug."""
    frames = "".join(traceback.format_tb(error.__traceback__))
    write(subject, f"error: {type(error).__name__}: {guarded(str(error))}\n{frames}", always=True)
    return f"cloudlet did not expect this error. {advice()}"


def advice() -> str:
    """Returns advice on how to get a debug log and a bug report."""
    report = f"`{hint('report')}` writes a file for a bug report"
    if is_debug():
        return f"{report}, with this run's log"
    return f"To log each step, run again with {option_hint('debug')} (pulumi: {DEBUG}=1); {report}"


def _append(file: Path, line: bytes) -> None:
    ignored_folders.make_generated(file.parent)
    file.touch(0o600)
    if file.stat().st_size > MAX_BYTES:
        file.write_bytes(file.read_bytes()[-MAX_BYTES // 2 :].partition(b"\n")[2])
    with file.open("ab", buffering=0) as log:
        log.write(line)
