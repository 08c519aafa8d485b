"""Runs Pulumi CLI commands, with the same engine, state and passphrase as the Makefile uses."""

import json
import os
import tempfile
from collections.abc import Generator, Iterable
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from subprocess import CompletedProcess
from typing import Any, Self

from cloudlet.errors import SetupError
from cloudlet.lab_file import lab_drafts, lab_writes
from cloudlet.lab_file.lab_location import file_backend, missing_file, parse_invocation, state_file
from cloudlet.pulumi_run import exports, locks, new_stack, process
from cloudlet.pulumi_run.launch import Launch
from components.project import run_log
from components.project.folder import lab_folder
from components.project.layout import current_layout
from components.project.run_options import RunOptions
from components.state import saved_state
from components.state.records import Saved

from .errors import OperationError

ROOT = lab_folder()
# Pulumi replaces a local state atomically, but empties the file `.attrs` beside it, and then writes
# one line (``setAttrs`` in https://github.com/google/go-cloud/blob/master/blob/fileblob/attrs.go).
# A command that reads it in between has changed nothing. Its next start takes longer than that gap.
_HALF_WRITTEN = ("failed to load checkpoint: EOF", "EOF")
_ATTEMPTS = 3


@dataclass(frozen=True, kw_only=True)
class PulumiStack:
    """One Pulumi stack, which is one lab. ``config_file`` is used instead of Pulumi.<lab>.yaml."""

    name: str
    config_file: Path | None = None

    @classmethod
    def named(cls, name: str, file: str | None = None) -> Self:
        """Returns the Pulumi stack ``name``. ``file`` is the path of its config file, and defaults
        to $PULUMI_OPTION_CONFIG_FILE."""
        file = file or os.environ.get("PULUMI_OPTION_CONFIG_FILE")
        return cls(name=name, config_file=Path(file) if file else None)

    @property
    def file(self) -> Path:
        return self.config_file or ROOT / f"Pulumi.{self.name}.yaml"

    def configuration(self) -> dict[str, dict[str, Any]]:
        """Returns each configuration key with its ``value``, and whether it is ``secret``.

        Secrets are plain text here: never print one.

        Raises:
            OperationError: the lab's config file does not exist.
        """
        if not self.file.exists():
            raise OperationError(missing_file(self.file, self.name))
        return json.loads(self._call("config", "--json", "--show-secrets", *self._from_file()))

    def decrypted(self) -> dict[str, Any] | None:
        """Returns all configuration values, for redacting logs; None if decryption fails."""
        try:
            return {key: setting.get("value") for key, setting in self.configuration().items()}
        except OperationError, saved_state.UnreadableStateError:
            return None

    def start_log(self) -> None:
        """Makes this process write to the lab's logs, and redact the lab's present secrets."""
        run_log.start(run_log.Log(self.name, self.decrypted, self.file))

    def set(self, path: str, value: str) -> None:
        """Writes one unencrypted config value into the lab config, and keeps its comments."""
        self._configure([path], "set", "--plaintext", "--path", path, value)

    def set_all(self, values: dict[str, str]) -> None:
        """Writes unencrypted ``values``, keyed by config path, to the lab config in one call."""
        pairs = [f"--plaintext={path}={value}" for path, value in values.items()]
        self._configure(values, "set-all", "--path", *pairs)

    def set_text(self, path: str, value: str) -> None:
        """Like :meth:`set`, but the value stays a string even if it looks like a number."""
        self._configure([path], "set", "--type=string", "--path", path, given=value)

    def set_secret(self, path: str, value: str) -> None:
        """Writes one encrypted value into the lab config. The value travels on standard input."""
        self._configure([path], "set", "--secret", "--path", path, given=value)

    def unset(self, path: str) -> None:
        self._configure([path], "rm", "--path", path)

    def get(self, path: str) -> str:
        """Returns one value of the lab's config file, as plain text even if it is a secret."""
        return self._call("config", "get", "--path", path, *self._from_file()).removesuffix("\n")

    @contextmanager
    def changing(self) -> Generator[Path]:
        """Makes the block's writes to the lab config one change, under a lock. Yields the draft,
        which this object's methods use meanwhile."""
        try:
            with lab_drafts.changing(self.file) as draft:
                yield draft
        except SetupError as error:
            raise OperationError(passphrase_advice(self.name, str(error)) or str(error)) from None

    def make(self) -> None:
        """Creates the Pulumi stack, encrypted with the passphrase from the environment."""
        with self.changing():
            cli = Launch(("stack", "init"), ROOT).cli
            about = parse_invocation(("up", "--stack", self.name, *self._from_file()), ROOT)
            new_stack.create(replace(cli, about=about))

    def size(self) -> int | None:
        """Returns the number of resources in the Pulumi stack; None if it does not exist."""
        listed = json.loads(self._call("stack", "ls", "--json"))
        return next(
            (one.get("resourceCount") or 0 for one in listed if one["name"] == self.name), None
        )

    def remove(self) -> None:
        """Removes the Pulumi stack, but not the lab config. Fails if it still has resources."""
        self._call("stack", "rm", "--yes", "--preserve-config")

    def resources(self) -> Saved:
        """Returns the resources of :meth:`read_state`."""
        return saved_state.resources_in(self.read_state())

    def read_state(self) -> saved_state.State:
        """Returns a copy of the Pulumi state, with encrypted secrets. A lab that has none gets an
        empty one. A remote backend is asked once, and again after each write of this command.

        Raises:
            UnreadableStateError: the state may exist, but could not be read.
        """
        export = partial(self._capture, "stack", "export")
        state = None
        if (folder := self._state_folder()) is None:
            read = partial(saved_state.read, self.name, None, export)
            state = exports.once(self.backend(), self.name, read)
        # A killed run may leave only its lock and a copy of the state, which the export repairs.
        elif (file := state_file(folder, self._project(), self.name)) or self._locks():
            state = saved_state.read(self.name, file, export)
        return state or {"version": 3, "deployment": {}}

    def replace_state(self, state: saved_state.State) -> None:
        """Raises OperationError if somebody else has changed a remote state since it was read."""
        if exports.is_kept(self.backend(), self.name):
            known = self.read_state()
            exports.forget()
            if self.read_state() != known:
                raise OperationError(
                    f"another command has just changed the lab {self.name}; run yours again"
                )
        try:
            self._call("stack", "import", given=json.dumps(state))
        finally:
            exports.forget()

    def decrypted_resources(self) -> Saved:
        """Like :meth:`resources`, but secrets are plain text here: never print one."""
        export = partial(self._capture, "stack", "export", "--show-secrets")
        return saved_state.resources_in(saved_state.read(self.name, None, export) or {})

    def preview_into(self, variable: str) -> str:
        """Previews the program, and returns what it writes into the file that the environment
        ``variable`` names. The preview itself may fail, as it does if it refuses an edit."""
        with tempfile.NamedTemporaryFile("r", encoding="utf-8") as file, suppress(SetupError):
            words = ("preview", *self._from_file(), "--stack", self.name, "--non-interactive")
            launch = Launch(words, ROOT, {variable: file.name})
            process.capture(launch, RunOptions(previews_command=True))
            return file.read()
        return ""

    def refresh(self) -> None:
        self._call("refresh", "--yes", "--skip-preview", *self._from_file())

    def refuse_running(self) -> None:
        """Raises OperationError if another Pulumi process holds this stack's lock, as one may after
        its parent was killed. Works only for a local state."""
        for lock in self._locks():
            if locks.lock_status(lock) is locks.LockStatus.HELD:
                raise OperationError(
                    f"another command is changing the lab {self.name} (process {lock.pid}). Wait "
                    "until that command ends, then run yours again"
                )

    def is_locked(self) -> bool:
        """Returns whether a run, even a killed one, has the lock. Works only for a local state."""
        return bool(self._locks())

    def backend(self) -> str:
        """Returns the URL of the backend that has the state."""
        return os.environ.get("PULUMI_BACKEND_URL", current_layout().state.as_uri())

    def _state_folder(self) -> Path | None:
        folder = file_backend({"PULUMI_BACKEND_URL": self.backend()})
        # A relative backend path starts in the lab's folder, where Pulumi runs.
        return folder and ROOT / folder

    def _project(self) -> str:
        return parse_invocation(("up", "--stack", self.name), ROOT).project

    def _locks(self) -> list[locks.Lock]:
        folder = self._state_folder()
        return locks.read(folder, self._project(), self.name) if folder else []

    def _from_file(self) -> list[str]:
        file = lab_drafts.current(self.file)
        return ["--config-file", str(file)] if self.config_file or file != self.file else []

    def _configure(self, paths: Iterable[str], *arguments: str, given: str = "") -> None:
        with self.changing() as draft:
            if not draft.exists():
                raise OperationError(missing_file(self.file, self.name))
            with lab_writes.changing_only(draft, lab_writes.at(paths)):
                self._call("config", *arguments, *self._from_file(), given=given)

    def _capture(self, *arguments: str, given: str = "") -> CompletedProcess[str]:
        words = (*arguments, "--stack", self.name, "--non-interactive")
        try:
            for _ in range(_ATTEMPTS - 1):
                done = process.capture(Launch(words, ROOT), given=given)
                if not done.returncode or _last_error(done.stderr) not in _HALF_WRITTEN:
                    return done
            return process.capture(Launch(words, ROOT), given=given)
        except SetupError as error:
            return CompletedProcess(words, 1, "", str(error))

    def _call(self, *arguments: str, given: str = "") -> str:
        done = self._capture(*arguments, given=given)
        if done.returncode == 0:
            return done.stdout
        if _last_error(done.stderr) in _HALF_WRITTEN:
            raise OperationError(
                f"cannot read the Pulumi state of the lab {self.name}: {_last_error(done.stderr)}. "
                "If a different command is changing the lab, repeat yours when that has ended"
            )
        raise OperationError(
            passphrase_advice(self.name, done.stderr)
            or _last_error(done.stderr)
            or f"pulumi {arguments[0]} failed"
        )


def salt_of(state: saved_state.State) -> str:
    """Returns the salt of the passphrase that encrypts a state; empty if it has none."""
    match state["deployment"]:
        case {"secrets_providers": {"state": {"salt": str(salt)}}}:
            return salt
        case _:
            return ""


def passphrase_advice(lab: str, errors: str) -> str:
    """Returns advice if Pulumi's ``errors`` are about a wrong or missing passphrase; else empty."""
    if "incorrect passphrase" in errors:
        # Pulumi takes a byte order mark for a part of the passphrase.
        return (
            f"incorrect passphrase for the lab {lab}; set the right one in "
            "PULUMI_CONFIG_PASSPHRASE, which wins over PULUMI_CONFIG_PASSPHRASE_FILE. "
            "If you use such a file, save it as UTF-8 without BOM"
        )
    if "passphrase must be set" in errors:
        return (
            f"cloudlet needs the passphrase of the lab {lab}: run this on a terminal, "
            "or set PULUMI_CONFIG_PASSPHRASE or PULUMI_CONFIG_PASSPHRASE_FILE"
        )
    return ""


def _last_error(errors: str) -> str:
    lines = [line.strip() for line in errors.splitlines() if line.strip()]
    error_lines = [line.removeprefix("error: ") for line in lines if line.startswith("error: ")]
    return (error_lines or lines or [""])[-1]
