"""Runs the commands for a lab: ``python -m operations --stack dev COMMAND``."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from cloudlet.toolchain.exit_codes import exit_code
from components.project.hints import LAB, hint
from components.remote.ssh import PhoneError

from . import (
    add,
    adopt,
    backup,
    copies,
    copy_restore,
    homes,
    lock,
    logs,
    move,
    new_lab,
    page_file,
    reboot,
    recover,
    restore,
    ssh_command,
    status,
    subcommands,
    upgrade,
)
from .errors import OperationError
from .lab_file import QUESTIONS
from .labs import configured, open_lab
from .pulumi_cli import ROOT, PulumiStack
from .volumes import size


def parser() -> argparse.ArgumentParser:
    """The parser for the command line; see :mod:`.subcommands`."""
    made = argparse.ArgumentParser(prog="python -m operations", description=__doc__)
    made.add_argument(
        "--stack", default="dev", type=subcommands.lab_name, help="which lab (default: dev)"
    )
    made.add_argument(
        "--config-file",
        type=Path,
        # Pulumi itself reads this variable, too.
        default=os.environ.get("PULUMI_OPTION_CONFIG_FILE"),
        help="the lab's file, if not the usual one",
    )
    subcommands.add_to(made.add_subparsers(required=True, metavar="COMMAND"))
    return made


def _status(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    lab = open_lab(stack)
    sight = status.look(list(lab.hosts.values()), lab.managers)
    print(status.report(lab, sight))
    notes: list[str] = []
    if lab.configured.backup is not None:
        every, copied = lab.configured.backup.every, copies.newest(copies.look(lab))
        print()
        print(copies.report(every, copied))
        notes = list(copies.warnings(every, copied))
    if arguments.html is not None:
        page_file.write(arguments.html, lab, sight, notes)
        _echo(f"wrote {arguments.html}")


def _upgrade(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    done = upgrade.upgrade(
        open_lab(stack),
        arguments.phone,
        _echo,
        seconds=arguments.seconds or reboot.SECONDS,
        yes=arguments.yes,
    )
    newest = f"{arguments.phone} has" if arguments.phone else "all phones have"
    print(f"upgraded {', '.join(done)}" if done else f"{newest} the newest packages")


def _drill_reboot(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    took = reboot.drill(
        open_lab(stack), arguments.phone, _echo, arguments.seconds or reboot.SECONDS
    )
    print(f"{arguments.phone} was back in the swarm {took:.0f} s after its reboot")


def _lock(stack: PulumiStack, _arguments: argparse.Namespace) -> None:
    lock.lock(stack, configured(stack), _echo)


def _recover(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    recover.recover(open_lab(stack), arguments.phone, _echo, yes=arguments.yes)


def _volumes(stack: PulumiStack, _arguments: argparse.Namespace) -> None:
    print(homes.listing(open_lab(stack)))


def _move(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    volume, phone = arguments.volume, arguments.phone
    move.move(open_lab(stack), volume, phone, _echo, copy=not arguments.no_copy, yes=arguments.yes)


def _backup(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    file = backup.back_up(
        open_lab(stack), arguments.file, _echo, yes=arguments.yes, wanted=arguments.volumes
    )
    print(f"wrote {file}, {size(file.stat().st_size)}")


def _backup_test(stack: PulumiStack, _arguments: argparse.Namespace) -> None:
    copies.check(open_lab(stack), _echo)


def _restore(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    if arguments.file and (arguments.at or arguments.list):
        raise OperationError(
            "AT and LIST are for scheduled copies, but a file has only one backup; leave out the "
            "file, or leave out AT and LIST"
        )
    if arguments.list:
        copy_restore.show(open_lab(stack), arguments.volumes, arguments.phone, _echo)
    elif arguments.file:
        file = Path(arguments.file)
        restore.restore(stack, file, _echo, yes=arguments.yes, wanted=arguments.volumes)
    elif arguments.volumes:
        copy_restore.restore(
            open_lab(stack),
            arguments.volumes,
            arguments.phone,
            _echo,
            yes=arguments.yes,
            at=arguments.at,
        )
    else:
        raise OperationError(
            f"name the file that `{hint('backup')}` wrote, as in "
            "FILE=backups/dev-2026-11-23T09-00-00Z.tar.gz.age; or name volumes that the phones "
            "copied, as in VOLUMES=go_coffee"
        )


def _adopt(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    adopt.adopt(stack, arguments.phone, arguments.cable or adopt.CABLE, _echo, yes=arguments.yes)


def _new_lab(_stack: PulumiStack, arguments: argparse.Namespace) -> None:
    said = {field: getattr(arguments, field) for field in QUESTIONS}
    given = {field: answer for field, answer in said.items() if answer is not None}
    new_lab.new_lab(PulumiStack(name=arguments.name), given, _echo)


def _add(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    add.add(stack, arguments.app, arguments.name, ROOT, _echo)


def _shell(stack: PulumiStack, arguments: argparse.Namespace) -> None:
    host = open_lab(stack).host(arguments.phone)
    ssh_command.become(host, arguments.command, terminal=sys.stdin.isatty())


def _logs(stack: PulumiStack, arguments: argparse.Namespace) -> int:
    return logs.follow(open_lab(stack), arguments.service)


def _echo(line: str) -> None:
    print(line, flush=True)


def perform(stack: PulumiStack, arguments: argparse.Namespace) -> int:
    """Runs the command in ``arguments``. Returns its exit code, or 1 for an error that was
    printed."""
    do: Callable[[PulumiStack, argparse.Namespace], int | None] = {
        "status": _status,
        "upgrade": _upgrade,
        "drill-reboot": _drill_reboot,
        "lock": _lock,
        "recover": _recover,
        "volumes": _volumes,
        "move": _move,
        "backup": _backup,
        "backup-test": _backup_test,
        "restore": _restore,
        "adopt": _adopt,
        "new-lab": _new_lab,
        "add": _add,
        "shell": _shell,
        "logs": _logs,
    }[arguments.operation]
    return _ended(lambda: do(stack, arguments))


def main(argv: Sequence[str] | None = None) -> int:
    """The exit code: 1 for an error that was printed, 130 for Ctrl-C, otherwise the command's
    own."""

    def run() -> int | None:
        arguments = parser().parse_args(argv)
        os.environ[LAB] = arguments.stack
        return perform(
            PulumiStack(name=arguments.stack, config_file=arguments.config_file), arguments
        )

    return _ended(run)


def _ended(act: Callable[[], int | None]) -> int:
    return exit_code(
        act, OperationError, PhoneError, stopped="stopped; you can run the same command again"
    )
