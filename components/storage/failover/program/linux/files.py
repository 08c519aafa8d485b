"""Stores a stack's failover settings and state in files that all releases can read."""

import json
import shlex
from contextlib import suppress
from pathlib import Path

from ..record import Record
from ..state import NEVER, HardState, SoftState, StackSettings, Timers
from . import PLACE
from .blocking import entries, in_thread, read_line, replace_text


def protected_stacks(place: Path = Path(PLACE)) -> list[StackSettings]:
    """Reads the settings of each stack for which `up` has enabled failover."""
    phone = _assignments(place / "settings")
    found: list[StackSettings] = []
    for stack in entries(place / "stacks") if phone else ():
        if own := _assignments(place / "stacks" / stack / "settings"):
            settings = StackSettings(
                phone=phone["PHONE"],
                stack=stack,
                volumes=own["VOLUMES"].split(),
                fitting=own["FITTING"].split(),
                managers=phone["MANAGERS"].split(),
                megabytes=int(own["SIZE"]),
                timers=Timers(int(phone["TICK"])),
            )
            found.append(settings)
    return found


def _assignments(file: Path) -> dict[str, str]:
    """Parses a file of shell variable assignments, which the phones' scripts also read."""
    pairs = (word.partition("=") for word in shlex.split(read_line(file)))
    return {name: value for name, _, value in pairs}


def docker_root() -> Path:
    """Returns Docker's data root. It reads daemon.json, because Docker may be stopped."""
    with suppress(OSError, ValueError, KeyError):
        return Path(json.loads(Path("/etc/docker/daemon.json").read_text())["data-root"])
    return Path("/var/lib/docker")


class FileMemory:
    """Implements :class:`interfaces.Memory` with one file per field of the lease protocol's state.
    The folder ``kept`` survives a reboot, and the folder ``run`` does not."""

    def __init__(self, kept: Path, run: Path) -> None:
        self._kept = kept
        self._run = run
        self._saved = HardState()
        self._noted: dict[str, str] = {}

    def load(self) -> tuple[HardState, SoftState]:
        record = Record.parse(read_line(self._kept / "record") or "0")
        self._saved = HardState(record, self._last_epoch("resigned"), self._last_epoch("armed"))
        synced = [name for name in entries(self._run) if name.startswith("synced.")]
        soft = SoftState(
            lease_start=self._time("lease"),
            learned=self._time("learned"),
            took_over=self._time("took_over"),
            heard_home=(self._run / "heard").exists(),
            saw_manager=(self._run / "viewed").exists(),
            wanted=read_line(self._run / "wanted"),
            synced={name.removeprefix("synced."): self._time(name) for name in synced},
        )
        self._noted = _notes(soft)
        return self._saved, soft

    def _last_epoch(self, mark: str) -> int:
        epochs = (name.removeprefix(f"{mark}.") for name in entries(self._kept))
        return max((int(epoch) for epoch in epochs if epoch.isdecimal()), default=-1)

    def _time(self, name: str) -> float:
        text = read_line(self._run / name)
        return int(text) if text.isdecimal() else NEVER

    @in_thread
    def save(self, hard: HardState) -> None:
        old = self._saved
        # In this order: a primary that has resigned must be armed when it becomes the standby.
        if hard.armed != old.armed:
            replace_text(self._kept / f"armed.{hard.armed}", "")
        if hard.resigned != old.resigned:
            replace_text(self._kept / f"resigned.{hard.resigned}", "")
        if hard.record != old.record:
            if hard.record.home != old.record.home:
                # First, so that a killed program never finds the new record with the old lease.
                (self._run / "lease").unlink(missing_ok=True)
            replace_text(self._kept / "record", hard.record.text)
            for name in entries(self._kept):
                mark, _, epoch = name.partition(".")
                is_mark = mark in ("armed", "resigned") and epoch.isdecimal()
                if is_mark and int(epoch) < hard.record.epoch:
                    (self._kept / name).unlink()
        self._saved = hard

    def note(self, soft: SoftState) -> None:
        notes = _notes(soft)
        # Losing the soft state is safe, so a full /run is no error.
        with suppress(OSError):
            for name in self._noted.keys() - notes.keys():
                (self._run / name).unlink(missing_ok=True)
            for name, text in notes.items() - self._noted.items():
                replace_text(self._run / name, text, durable=False)
            self._noted = notes

    def generation(self) -> int:
        return int(read_line(self._kept / "generation") or 0)

    @in_thread
    def save_generation(self, generation: int) -> None:
        if generation:
            replace_text(self._kept / "generation", str(generation))
        else:
            (self._kept / "generation").unlink(missing_ok=True)


def _notes(soft: SoftState) -> dict[str, str]:
    times = {
        "lease": soft.lease_start,
        "learned": soft.learned,
        "took_over": soft.took_over,
        **{f"synced.{phone}": time for phone, time in soft.synced.items()},
    }
    flags = {"heard": soft.heard_home, "viewed": soft.saw_manager}
    return {
        **{name: str(int(time)) for name, time in times.items() if time != NEVER},
        **{name: "" for name, is_set in flags.items() if is_set},
        **({"wanted": soft.wanted} if soft.wanted else {}),
    }
