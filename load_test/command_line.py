"""Puts the shop under load: ``python -m load_test --stack dev COMMAND``."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import Lab, open_lab
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.toolchain.exit_codes import exit_code
from components.project.hints import LAB
from components.remote.ssh import PhoneError

from . import drill, page, subcommands
from .run import LOCUSTFILE, Load, new_folder, run
from .shop import open_shop

_KNOWN_FAULTS = (
    "This lab runs the original go-coffee programs. Lost items are a known fault of these "
    "programs, even on healthy phones. They also stop making items after a restart of RabbitMQ, "
    "and cannot list more than about 6000 orders. cloudlet's shop (stacks/shop/stack.yml) has "
    "none of these faults; see cloudlet's docs/shop.md."
)


def parser() -> argparse.ArgumentParser:
    """The parser for the command line."""
    made = argparse.ArgumentParser(prog="python -m load_test", description=__doc__)
    made.add_argument("--stack", default="dev", help="which lab (default: dev)")
    made.add_argument("--config-file", type=Path, help="the lab's file, if not the usual one")
    subcommands.add_to(made.add_subparsers(required=True, metavar="COMMAND"))
    return made


def _run(stack: PulumiStack, arguments: argparse.Namespace) -> int:
    load = Load(
        users=arguments.users, climb=arguments.climb, hold=arguments.time, tags=arguments.tags
    )
    if not load.climb + load.hold:
        raise OperationError(
            "--climb and --time are both 0; write a number of seconds for one of them"
        )
    folder = arguments.folder or new_folder("load")
    lab = open_lab(stack)
    original = _warn_of_original(lab)
    done = run(lab, load, folder, _echo)
    for line in page.lines(done):
        _echo(line)
    _echo(f"wrote {page.write(done, folder)}")
    if original and done.account.items_unaccounted:
        _echo("The lost items are a known fault of the original go-coffee programs.")
    return 0 if done.account.whole else 1


def _drill(stack: PulumiStack, arguments: argparse.Namespace) -> int:
    load = Load(users=arguments.users, climb=5.0, hold=0.0, tags=arguments.tags)
    folder = arguments.folder or new_folder("drill")
    lab = open_lab(stack)
    if arguments.phone:
        lab.host(arguments.phone)  # refuses a phone that is not in the lab
    _warn_of_original(lab)
    rows = drill.drill(lab, load, folder, arguments.lab, _echo, arguments.phone)
    _echo(f"\n{drill.shown(rows)}")
    (folder / "drill.md").write_text(drill.markdown(rows), encoding="utf-8")
    _echo(f"\nwrote {folder}: a report for each line, and drill.md")
    return 0 if all(row.account.whole for row in rows) else 1


def _warn_of_original(lab: Lab) -> bool:
    """Warns before the run, because these faults can end it. Returns whether it warned."""
    if original := open_shop(lab).original:
        _echo(_KNOWN_FAULTS)
    return original


def _ui(stack: PulumiStack, _arguments: argparse.Namespace) -> int:
    shop = open_shop(open_lab(stack))
    command = [sys.executable, "-m", "locust", "--locustfile", str(LOCUSTFILE), "--host", shop.api]
    os.execv(sys.executable, [*command, "--web-host", "127.0.0.1"])  # noqa: S606  no shell


def _echo(line: str) -> None:
    print(line, flush=True)


def perform(stack: PulumiStack, arguments: argparse.Namespace) -> int:
    """Runs the command in ``arguments``. Returns its exit code, or 1 for an error that was
    printed."""
    do = {"run": _run, "drill": _drill, "ui": _ui}[arguments.load_test]
    return _ended(lambda: do(stack, arguments))


def main(argv: Sequence[str] | None = None) -> int:
    """The exit code: 1 for an error that was printed or for lost orders, 130 for Ctrl-C."""

    def run() -> int:
        arguments = parser().parse_args(argv)
        os.environ[LAB] = arguments.stack
        return perform(
            PulumiStack(name=arguments.stack, config_file=arguments.config_file), arguments
        )

    return _ended(run)


def _ended(act: Callable[[], int]) -> int:
    return exit_code(act, OperationError, PhoneError, stopped="stopped")
