import os
from pathlib import Path

import click
from click.core import ParameterSource

from cloudlet.cli import completers, options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.simulator import commands, configuration, field, images, kinds, power, status
from cloudlet.simulator.commands import locked, log
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.topology import PHONES, SimulatedLab
from cloudlet.simulator.usb import Hub
from cloudlet.simulator.virtual import architectures, place
from cloudlet.simulator.virtual.phone import VirtualPhone
from components.project.folder import lab_folder
from components.project.hints import DEFAULT_STACK

_count = click.argument("count", default=PHONES)
_phone = click.argument("phone", shell_complete=completers.phones)
_state = click.argument("state", type=click.Choice(["on", "off"]))
_architecture = click.option(
    "--arch",
    type=click.Choice([*architectures.BY_NAME]),
    default=architectures.AMD64.name,
    help="The phone's processor. armhf is 32-bit ARM, without wifi. Default: amd64.",
)


@command(Section.TOOLS, cls=click.Group)
@click.option("--name", default=DEFAULT_STACK, help="Which simulated lab. Default: dev.")
def run(name: str) -> None:
    """Control the simulated phones; never a lab of real ones."""
    prepare.folder()
    click.get_current_context().obj = SimulatedLab(name=name)


def _lab() -> SimulatedLab:
    return click.get_current_context().obj


@run.command()
@_count
@click.option("--kind", multiple=True, help=f"As phone-2=doas,firewall; {', '.join(kinds.WORDS)}.")
@click.option("--blank", is_flag=True, help="Replace the phones that exist.")
@click.option(
    "--closed",
    is_flag=True,
    envvar="CLOUDLET_CLOSED_LAB",
    help="The phones reach nothing outside the lab, until they are removed.",
)
@click.option("--images-for", type=options.FILE, help="Only the images that this lab's file needs.")
def up(
    count: int, kind: tuple[str, ...], blank: bool, closed: bool, images_for: Path | None
) -> None:
    """Start COUNT phones, or four and those of the lab's file, and a registry."""
    phones = count
    if click.get_current_context().get_parameter_source("count") is ParameterSource.DEFAULT:
        file = lab_folder() / f"Pulumi.{_lab().name}.yaml"
        # A script may start the usual four, and add them to the file one by one.
        usual = _lab().phones(count)
        phones = usual + [
            phone for phone in commands.phones_for(_lab(), file) if phone not in usual
        ]
    commands.up(_lab(), images_for, phones, kind, blank, closed=closed, verbose=True)


@run.command()
@click.option("--keep-images", is_flag=True, help="Keep the lab's images in Docker.")
@click.option("--only-own", is_flag=True, help="Only if the lab runs for this folder.")
def down(keep_images: bool, only_own: bool) -> None:
    """Remove the simulated phones, with their images."""
    commands.down(_lab(), keep_images=keep_images, only_own=only_own, verbose=True)


@run.command()
def check() -> None:
    """Start Docker, and check that it can run simulated phones."""
    commands.check(_lab())
    log("this computer can run simulated phones")


@run.command("status")
def table() -> None:
    """Print a table of the phones."""
    docker = LocalDaemon(log=log).find()
    print("no Docker engine runs" if docker is None else status.table(docker, _lab()))


@run.command()
@_count
def config(count: int) -> None:
    """Print the lab's Pulumi configuration."""
    print(configuration.block(_lab(), count), end="")


@run.command("images")
def build_images() -> None:
    """Build missing images, and print which local image replaces which."""
    with locked(SimulatedLab(name=DEFAULT_STACK)):
        tags = images.build(log)
    for reference, tag in tags.items():
        print(f"{reference:{max(map(len, tags))}}  {tag}")


@run.command()
@_phone
def stop(phone: str) -> None:
    """Switch a phone off."""
    with locked(_lab()) as lifecycle:
        power.stop(lifecycle, phone)


@run.command()
@_phone
def kill(phone: str) -> None:
    """Cut a phone's power."""
    with locked(_lab()) as lifecycle:
        power.kill(lifecycle, phone)


@run.command()
@_phone
def start(phone: str) -> None:
    """Switch a phone on."""
    with locked(_lab()) as lifecycle:
        power.start(lifecycle, phone)


@run.command()
@_phone
def reboot(phone: str) -> None:
    """Reboot a phone."""
    with locked(_lab()) as lifecycle:
        power.reboot(lifecycle, phone)


@run.command()
@_phone
@click.option("--kind", metavar="WORDS", help="A new kind. Default: the old one.")
def replace(phone: str, kind: str | None) -> None:
    """Replace a phone by a freshly installed one."""
    with locked(_lab()) as lifecycle:
        lifecycle.replace(phone, None if kind is None else kinds.parse(kind))


@run.command(context_settings={"ignore_unknown_options": True})
@_phone
@click.argument("seconds", type=int)
def clock(phone: str, seconds: int) -> None:
    """Make a phone's clock wrong by SECONDS, such as -7200."""
    with locked(_lab()) as lifecycle:
        docker, simulated = lifecycle.existing(phone, running=True)
        field.set_clock(docker, simulated.container, seconds)


@run.command()
@_phone
@_state
def wifi(phone: str, state: str) -> None:
    """Switch a phone's wifi on or off."""
    with locked(_lab()) as lifecycle:
        docker, simulated = lifecycle.existing(phone, running=True)
        field.switch_wifi(docker, simulated.container, on=state == "on")


@run.command()
@_phone
@click.argument("action", type=click.Choice(["add", "remove"]))
@click.argument("ssid")
@click.option("--password", help="Without a password, the network is open.")
@click.option("--no-route", is_flag=True, help="The network has no route to other networks.")
@click.option("--signal", default=70, metavar="PERCENT", help="Default: 70.")
def air(
    phone: str, action: str, ssid: str, password: str | None, no_route: bool, signal: int
) -> None:
    """Start, replace or stop a wifi network near a phone."""
    with locked(_lab()) as lifecycle:
        docker, simulated = lifecycle.existing(phone, running=True)
        if action == "remove":
            field.remove_network(docker, simulated.container, ssid)
        else:
            network = field.WifiNetwork(
                ssid=ssid, password=password, route=not no_route, signal=signal
            )
            field.add_network(docker, simulated.container, network)


@run.group()
def usb() -> None:
    """Connect phones to a simulated computer by USB."""


def _cable(phones: tuple[str, ...]) -> None:
    with locked(_lab()) as lifecycle:
        for phone in phones:
            getattr(Hub(lifecycle=lifecycle), str(click.get_current_context().info_name))(phone)


_phones = click.argument("phones", nargs=-1, required=True, shell_complete=completers.phones)
usb.command("plug", help="Connect the cables of these phones.")(_phones(_cable))
usb.command("pull", help="Pull the cables of these phones.")(_phones(_cable))


@usb.command("run", context_settings=options.PASS_ON)
@click.argument("words", nargs=-1, required=True, metavar="COMMAND")
def usb_run(words: tuple[str, ...]) -> None:
    """Run a command on the simulated computer with the USB cables."""
    with locked(_lab()) as lifecycle:
        entry = Hub(lifecycle=lifecycle).entry()
    os.execvp(entry[0], [*entry, *words])  # noqa: S606  no shell is wanted


@run.group()
def virtual() -> None:
    """Control a phone with its own kernel and wifi, in QEMU."""


@virtual.command("up")
@_architecture
def virtual_up(arch: str) -> None:
    """Start a new QEMU phone, reachable over its USB cable."""
    with locked(_lab()):
        VirtualPhone(lab=_lab(), log=log, architecture=architectures.BY_NAME[arch]).up()


@virtual.command("down")
def virtual_down() -> None:
    """Remove the QEMU phone."""
    with locked(_lab()):
        VirtualPhone(lab=_lab(), log=log).down()


@virtual.command("config")
@_architecture
def virtual_config(arch: str) -> None:
    """Print the QEMU phone's Pulumi configuration."""
    endpoints = place.Endpoints(lab=_lab(), architecture=architectures.BY_NAME[arch])
    print(place.configuration(endpoints), end="")


@virtual.command("air")
@click.argument("ssid")
@_state
def virtual_air(ssid: str, state: str) -> None:
    """Switch a wifi access point of the QEMU phone on or off."""
    VirtualPhone(lab=_lab(), log=log).air(ssid, on=state == "on")
