"""python -m lab: simulated phones on this computer."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from pathlib import Path

from cloudlet.simulator import configuration, field, kinds, status
from cloudlet.simulator.engine import Engine
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.images import IMAGES
from cloudlet.simulator.images.needed import needed_by
from cloudlet.simulator.lifecycle import Lifecycle
from cloudlet.simulator.names import Lab
from cloudlet.simulator.system import FOLDER, STATE
from cloudlet.simulator.virtual import place
from cloudlet.simulator.virtual.phone import VirtualPhone
from cloudlet.toolchain.exit_codes import exit_code
from cloudlet.toolchain.file_lock import exclusive

PHONES = 4


def parser() -> argparse.ArgumentParser:
    """The parser for the command line."""
    made = argparse.ArgumentParser(prog="lab", description="Simulated phones on this computer.")
    made.add_argument("--name", default="dev", help="which lab (default: dev)")
    commands = made.add_subparsers(dest="command", required=True, metavar="COMMAND")
    up = commands.add_parser("up", help="start N phones and a registry with their images")
    up.add_argument("count", type=int, nargs="?", default=PHONES, metavar="N")
    up.add_argument(
        "--kind",
        action="append",
        default=[],
        metavar="PHONE=WORDS",
        help=f"such as phone-2=doas,firewall; words: {', '.join(kinds.WORDS)}",
    )
    up.add_argument("--blank", action="store_true", help="replace the phones that exist")
    up.add_argument(
        "--images-for", type=Path, metavar="FILE", help="only the images that this lab's file needs"
    )
    down = commands.add_parser("down", help="remove the lab, with its containers and images")
    down.add_argument("--keep-images", action="store_true", help="keep the lab's images in Docker")
    down.add_argument("--only-own", action="store_true", help="only if it runs for this folder")
    commands.add_parser("status", help="print a table of the phones")
    for command, text in (
        ("stop", "switch a phone off"),
        ("kill", "take the power from a phone"),
        ("start", "switch a phone on"),
        ("reboot", "reboot a phone"),
        ("replace", "replace a phone by a blank one"),
        ("clock", "make a phone's clock wrong by this number of seconds"),
        ("wifi", "switch a phone's radio on or off"),
        ("air", "start or stop a wifi network near a phone"),
    ):
        one = commands.add_parser(command, help=text)
        one.add_argument("phone", metavar="PHONE", help="such as phone-2")
        if command == "replace":
            one.add_argument("--kind", metavar="WORDS", help="a new kind; default: the old one")
        elif command == "clock":
            one.add_argument("seconds", type=int, metavar="SECONDS", help="such as -7200, or 0")
        elif command == "wifi":
            one.add_argument("state", choices=("on", "off"))
        elif command == "air":
            one.add_argument("action", choices=("add", "remove"))
            one.add_argument("ssid", metavar="SSID", help="`add` replaces an existing network")
            one.add_argument("--password", help="without a password, the network is open")
            one.add_argument(
                "--no-route", action="store_true", help="the network has no way to other networks"
            )
            one.add_argument("--signal", type=int, default=70, metavar="PERCENT")
    virtual = commands.add_parser("virtual", help="a phone with its own kernel and wifi, in QEMU")
    actions = virtual.add_subparsers(dest="action", required=True, metavar="ACTION")
    actions.add_parser("up", help="start a blank phone; it answers on its cable")
    actions.add_parser("down", help="remove it")
    actions.add_parser("config", help="print its Pulumi configuration")
    air = actions.add_parser("air", help="switch one of its access points on or off")
    air.add_argument("ssid", metavar="SSID", help="such as cloudlet")
    air.add_argument("state", choices=("on", "off"))
    config = commands.add_parser("config", help="print the lab's Pulumi configuration")
    config.add_argument("count", type=int, nargs="?", default=PHONES, metavar="N")
    return made


def log(line: str) -> None:
    """Prints a line for the user at once."""
    # One write for the whole line, because several images are built at the same time.
    sys.stdout.write(f"lab: {line}\n")
    sys.stdout.flush()


def run(arguments: argparse.Namespace) -> None:
    """Runs the command; raises LabError."""
    lab = Lab(name=arguments.name)
    if arguments.command == "config":
        print(configuration.block(lab, arguments.count), end="")
        return
    if arguments.command == "virtual":
        with_virtual_phone(lab, arguments)
        return
    engine = Engine(log=log)
    if arguments.command == "status":
        docker = engine.find()
        print("no Docker engine runs" if docker is None else status.table(docker, lab))
        return
    lifecycle = Lifecycle(lab=lab, engine=engine, log=log)
    with alone():
        match arguments.command:
            case "up":
                file = arguments.images_for
                lifecycle.up(
                    arguments.count,
                    kinds.parse_all(arguments.kind),
                    blank=arguments.blank,
                    images=needed_by(file, FOLDER) if file else IMAGES,
                )
            case "down":
                VirtualPhone(lab=lab, log=log).down()
                lifecycle.down(keep_images=arguments.keep_images, only_own=arguments.only_own)
            case "replace":
                kind = None if arguments.kind is None else kinds.parse(arguments.kind)
                lifecycle.replace(arguments.phone, kind)
            case "stop" | "kill" | "start" | "reboot":
                getattr(lifecycle, arguments.command)(arguments.phone)
            case _:
                in_the_field(lifecycle, arguments)


def with_virtual_phone(lab: Lab, arguments: argparse.Namespace) -> None:
    """Runs a command for the lab's phone in QEMU; raises LabError."""
    phone = VirtualPhone(lab=lab, log=log)
    match arguments.action:
        case "config":
            print(place.configuration(phone.place), end="")
        case "air":
            phone.air(arguments.ssid, on=arguments.state == "on")
        case "up":
            with alone():
                phone.up()
        case _:
            with alone():
                phone.down()


def in_the_field(lifecycle: Lifecycle, arguments: argparse.Namespace) -> None:
    """Runs a command for a running phone; raises LabError."""
    docker, phone = lifecycle.existing(arguments.phone, running=True)
    if arguments.command == "clock":
        field.set_clock(docker, phone.container, arguments.seconds)
    elif arguments.command == "wifi":
        field.switch_wifi(docker, phone.container, on=arguments.state == "on")
    elif arguments.action == "remove":
        field.remove_network(docker, phone.container, arguments.ssid)
    else:
        network = field.Network(
            ssid=arguments.ssid,
            password=arguments.password,
            route=not arguments.no_route,
            signal=arguments.signal,
        )
        field.add_network(docker, phone.container, network)


def alone() -> AbstractContextManager[None]:
    """Lets commands that change a lab wait for each other, because all labs share images and
    engine."""
    return exclusive(STATE / "lab.lock", lambda: log("waiting for another lab command to end"))


def main(argv: Sequence[str] | None = None) -> int:
    """The exit code: 1 for an error that was printed, 130 for Ctrl-C."""
    return ended(lambda: run(parser().parse_args(argv)))


def ended(act: Callable[[], None]) -> int:
    """The exit code of a command that may raise LabError."""
    return exit_code(
        act, LabError, stopped="stopped; run the same command again to continue", prefix="lab: "
    )


if __name__ == "__main__":
    sys.exit(main())
