"""Starts and removes simulated labs, one command at a time."""

from collections.abc import Generator, Sequence
from contextlib import contextmanager
from pathlib import Path

from cloudlet.simulator import configuration, kinds, preflight, template_images
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import IMAGES
from cloudlet.simulator.images.needed import needed_by
from cloudlet.simulator.lifecycle import Lifecycle
from cloudlet.simulator.step_rows import DOCKER_STEP, StepRows, no_step
from cloudlet.simulator.system import FOLDER, STATE
from cloudlet.simulator.topology import MAX_PHONES, PHONES, SimulatedLab, SimulatedPhone
from cloudlet.simulator.virtual.phone import VirtualPhone
from cloudlet.terminal.printing import say
from components.project.file_lock import exclusive


def log(line: str) -> None:
    """Prints a line of the simulator."""
    say(f"lab: {line}")


@contextmanager
def locked(lab: SimulatedLab, *, verbose: bool = True) -> Generator[Lifecycle]:
    """Yields the lab's `Lifecycle` under a global lock: all labs share images and Docker.

    Unless it is `verbose`, it shows a row for each step, and logs to a file.
    """
    rows = StepRows(STATE / "logs" / f"{lab.name}.simulator.log")
    write, step = (log, no_step) if verbose else (rows.log, rows.step)
    with exclusive(STATE / "lab.lock", lambda: log("waiting for another lab command to end")):
        yield Lifecycle(lab=lab, engine=LocalDaemon(log=write), log=write, step=step)


def check(lab: SimulatedLab) -> None:
    """Raises UnsupportedError if this computer cannot run simulated phones."""
    with locked(lab, verbose=False) as lifecycle, lifecycle.step(*DOCKER_STEP):
        preflight.capabilities(preflight.engine(lifecycle.engine))


def up(
    lab: SimulatedLab,
    file: Path | None,
    phones: int | Sequence[SimulatedPhone] | None = None,
    kind: Sequence[str] = (),
    blank: bool = False,
    *,
    closed: bool = False,
    verbose: bool = False,
) -> None:
    """Starts a simulated lab. A lab's `file` selects the images, and by default the phones."""
    if phones is None:
        phones = phones_for(lab, file)
    with locked(lab, verbose=verbose) as lifecycle:
        images = needed_by(file, FOLDER) if file else IMAGES
        images += template_images.needed_by(file, FOLDER) if file else ()
        lifecycle.up(phones, kinds.parse_all(kind), blank=blank, closed=closed, images=images)


def phones_for(lab: SimulatedLab, file: Path | None) -> list[SimulatedPhone]:
    """Returns the simulated phones of a lab's file, or the usual four if it has none."""
    written = [*configuration.phones_in(file, lab).values()] if file else []
    return [phone for phone in lab.phones(MAX_PHONES) if phone in written] or lab.phones(PHONES)


def down(
    lab: SimulatedLab, *, only_own: bool, keep_images: bool = False, verbose: bool = False
) -> None:
    """Removes the simulated lab: its containers, and any QEMU virtual machine used as a phone."""
    with locked(lab, verbose=verbose) as lifecycle:
        VirtualPhone(lab=lab, log=log).down()
        lifecycle.down(keep_images=keep_images, only_own=only_own)
