"""The commands for a running lab and their arguments. It loads fast, for completion."""

from __future__ import annotations

import argparse
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

from components.project.hints import hint

from .errors import OperationError
from .lab_file import QUESTIONS

NAMES: Final = (
    "status",
    "upgrade",
    "drill-reboot",
    "lock",
    "recover",
    "volumes",
    "move",
    "backup",
    "backup-test",
    "restore",
    "adopt",
    "new-lab",
    "add",
    "shell",
    "logs",
)

_NAME: Final = re.compile(r"[a-z0-9][a-z0-9-]{0,61}")
_REBOOT: Final = "how long a phone's reboot may take (default: 180)"
_AT: Final = "use the last scheduled copy up to this time or age, as in 2026-12-01T08:00 or 12h"
_VOLUMES: Final = 'only the volumes of these stacks, or these volumes, as in "go_coffee"; or none'


def add_to(commands: Any, parents: Sequence[argparse.ArgumentParser] = ()) -> None:
    """Adds each command to the subparsers `commands`. The chosen one is in ``operation``."""

    def command(name: str, text: str, *, phone: bool = False) -> argparse.ArgumentParser:
        one = commands.add_parser(name, help=text, description=text, parents=parents)
        one.set_defaults(operation=name)
        if phone:
            one.add_argument("phone", metavar="PHONE", type=_phone, help="such as phone-2")
        return one

    one = command("status", "print a table of all phones")
    one.add_argument("--html", type=Path, metavar="FILE", help="write it as a page, too")
    one = command("upgrade", "install newer packages on one phone after the other")
    one.add_argument("phone", metavar="PHONE", nargs="?", default="", help="only this phone")
    one.add_argument("--seconds", type=_seconds, help=_REBOOT)
    one.add_argument("--yes", action="store_true", help="answer yes to every question")
    one = command(
        "drill-reboot", "reboot a phone and wait until it is back in the swarm", phone=True
    )
    one.add_argument("--seconds", type=_seconds, help=_REBOOT)
    command("lock", "record the exact version of each image in the lock file")
    one = command("recover", "let one manager continue alone", phone=True)
    one.add_argument("--yes", action="store_true", help="answer yes to every question")
    command("volumes", "list the volumes with their phones, sizes, services and copies")
    one = command("move", "move a volume with its services to a different phone")
    one.add_argument("volume", metavar="VOLUME", type=_volume, help="such as go_coffee_postgres")
    one.add_argument("phone", metavar="PHONE", type=_phone, help="such as phone-2")
    one.add_argument(
        "--no-copy", action="store_true", help="use what PHONE has of the volume, or start empty"
    )
    one.add_argument("--yes", action="store_true", help="answer yes to every question")
    one = command("backup", "save the lab in one encrypted file")
    one.add_argument("--file", type=Path, help="the new file; default: one in backups/")
    one.add_argument("--volumes", default="", metavar="NAMES", help=_VOLUMES)
    one.add_argument("--yes", action="store_true", help="answer yes to every question")
    command("backup-test", "check that the newest scheduled copies can be restored")
    one = command("restore", "restore the lab from a backup")
    one.add_argument("file", nargs="?", default="", metavar="FILE", help="the file of a backup")
    one.add_argument("--phone", default="", help="whose scheduled copy to use, without a file")
    one.add_argument("--at", default="", metavar="TIME", help=_AT)
    one.add_argument("--list", action="store_true", help="only print the scheduled copies")
    one.add_argument("--volumes", default="", metavar="NAMES", help=_VOLUMES)
    one.add_argument("--yes", action="store_true", help="answer yes to every question")
    one = command("adopt", "first contact over the USB cable", phone=True)
    one.add_argument("--cable", help="the phone's address on the cable (default: 172.16.42.1)")
    one.add_argument("--yes", action="store_true", help="answer yes to every question")
    one = command("new-lab", "ask a few questions and write a lab's file")
    one.add_argument("name", metavar="NAME", type=_new_name, help="such as school")
    for field, (_, example) in QUESTIONS.items():
        one.add_argument(f"--{field.replace('_', '-')}", metavar="ANSWER", help=example)
    one = command("add", "check an application for docker compose, and add it to the lab")
    one.add_argument("app", nargs="+", metavar="PATH", type=_app, help="its folder, or its files")
    one.add_argument("--name", default="", help="the stack's name (default: the folder's)")
    command("shell", "open a shell on a phone, or run a command there", phone=True).add_argument(
        "command",
        nargs="*",
        default=[],
        metavar="-- COMMAND",
        help="the command to run instead of a shell",
    )
    one = command("logs", "follow the log of a service")
    one.add_argument("service", metavar="SERVICE", type=_service, help="such as go_coffee_web")


def lab_name(name: str) -> str:
    """Checks the value of --stack."""
    if not name:
        raise OperationError("--stack is empty; write the name of a lab, as in Pulumi.<lab>.yaml")
    return name


def _new_name(name: str) -> str:
    if not _NAME.fullmatch(name):
        raise OperationError(
            f"name the lab, as in `{hint('new-lab', name='school')}`, with lower-case letters, "
            "digits and hyphens"
        )
    return name


def _app(path: str) -> Path:
    if not path:
        raise OperationError(f"name a folder, as in `{hint('add', app='apps/notes')}`")
    return Path(path)


def _service(name: str) -> str:
    if not name:
        raise OperationError("name a service, as in SERVICE=go_coffee_web")
    return name


def _volume(name: str) -> str:
    if not name:
        example = hint("move", volume="go_coffee_postgres", phone="phone-2")
        raise OperationError(f"name a volume, as in `{example}`")
    return name


def _phone(name: str) -> str:
    if not name:
        raise OperationError("name a phone, as in PHONE=phone-2")
    return name


def _seconds(text: str) -> float:
    if not text.isdecimal() or not 1 <= int(text) <= 3600:
        raise OperationError(
            f"{text!r} is not a number of seconds from 1 to 3600; write one like 300"
        )
    return float(text)
