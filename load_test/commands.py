"""Implements the commands ``load``, ``drill`` and ``load-ui``."""

import os
import sys
from collections.abc import Callable
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab, open_lab
from cloudlet.operations.lifecycle import real_phones
from cloudlet.operations.prompts import confirm
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.simulator.topology import SimulatedLab

from . import drill, faults, page
from .run import LOCUSTFILE, Load, new_folder, run
from .shop import open_shop

Echo = Callable[[str], None]
Tags = tuple[str, ...]

_KNOWN_FAULTS = (
    "This lab runs the original go-coffee programs. Lost items are a known fault of these "
    "programs, even on healthy phones. They also stop making items after a restart of RabbitMQ, "
    "and cannot list more than about 6000 orders. cloudlet's shop (stacks/shop/stack.yml) has "
    "none of these faults; see cloudlet's docs/guides/coffee-shop.md."
)


def run_load(
    stack: PulumiStack,
    echo: Echo,
    users: int,
    climb: float,
    time: float,
    tags: Tags,
    folder: Path | None,
) -> int:
    """Load-tests the demo shop and prints a report. Returns 1 if anything ordered was lost."""
    load = Load(users=users, climb=climb, hold=time, tags=tags)
    if not load.climb + load.hold:
        raise OperationError(
            "--climb and --time are both 0; write a number of seconds for one of them"
        )
    folder = folder or new_folder("load")
    lab = open_lab(stack)
    original = _warn_of_original(lab, echo)
    done = run(lab, load, folder, echo)
    for line in page.lines(done):
        echo(line)
    echo(f"wrote {page.write(done, folder)}")
    if original and done.account.items_unaccounted:
        echo("The lost items are a known fault of the original go-coffee programs.")
    return 0 if done.account.whole else 1


def run_drill(
    lab: DeployedLab,
    echo: Echo,
    simulated: str | None,
    users: int,
    tags: Tags,
    folder: Path | None,
    phone: str,
    *,
    yes: bool,
) -> int:
    """Injects faults under load and prints the results. Returns 1 if anything ordered was lost.

    ``simulated`` names the simulated lab that has the phones, if that is not the lab dev.
    """
    load = Load(users=users, climb=5.0, hold=0.0, tags=tags)
    if phone:
        lab.host(phone)  # refuses a phone that is not in the lab
    _warn_of_original(lab, echo)
    simulated = _simulator_of(lab, simulated)
    if not simulated:
        confirm(_question(lab, phone), yes=yes)
    folder = folder or new_folder("drill")
    rows = drill.drill(lab, load, folder, simulated, echo, phone)
    echo(f"\n{drill.shown(rows)}")
    (folder / "drill.md").write_text(drill.markdown(rows), encoding="utf-8")
    echo(f"\nwrote {folder}: a report for each line, and drill.md")
    return 0 if all(row.account.whole for row in rows) else 1


def _simulator_of(lab: DeployedLab, named: str | None) -> str | None:
    """Returns the name of the simulated lab that has all phones; None if any may be real."""
    if not named:
        return lab.stack.name if real_phones.is_disposable(lab.stack) else None
    if outside := faults.phones_outside(SimulatedLab(name=named), lab.configured):
        raise OperationError(
            f"{outside[0]} is not in the simulated lab {named}; leave out --lab, or name the "
            f"simulated lab that has the phones of the lab {lab.stack.name}"
        )
    return named


def _question(lab: DeployedLab, only: str) -> str:
    phones = only or ", ".join(lab.configured.phones)
    more = "" if only else " It also restarts the shop's services, and drains a phone."
    return (
        f"This drill disrupts real phones of the lab {lab.stack.name}: {phones}. It reboots each, "
        f"and later cuts it off the network for {faults.CUT_SECONDS:.0f} s. That interrupts all "
        f"applications on the phone.{more}"
    )


def _warn_of_original(lab: DeployedLab, echo: Echo) -> bool:
    """Warns of known bugs if the lab runs upstream's go-coffee images. Returns whether it does."""
    if original := open_shop(lab).original:
        echo(_KNOWN_FAULTS)
    return original


def run_ui(lab: DeployedLab) -> None:
    """Replaces this process by Locust with its web interface."""
    shop = open_shop(lab)
    command = [sys.executable, "-m", "locust", "--locustfile", str(LOCUSTFILE), "--host", shop.api]
    os.execv(sys.executable, [*command, "--web-host", "127.0.0.1"])  # noqa: S606  no shell
